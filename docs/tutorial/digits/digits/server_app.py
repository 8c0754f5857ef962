"""The first weights, the strategy and the number of rounds."""

from flwr.app import ArrayRecord, ConfigRecord
from flwr.serverapp import ServerApp
from flwr.serverapp.strategy import FedAvg

from digits.task import perceptron

app = ServerApp()


@app.main()
def main(grid, context):
    FedAvg().start(
        grid,
        ArrayRecord(perceptron().state_dict()),
        num_rounds=context.run_config["num-server-rounds"],
        train_config=ConfigRecord({"lr": context.run_config["learning-rate"]}),
    )
