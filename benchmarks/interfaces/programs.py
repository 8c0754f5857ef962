"""What a user of ledgerfed or of another tool would write: `python programs.py FUNCTION TABLE`.

Each function runs in a process of its own, and imports only what it needs, since imports are timed too.
"""

from __future__ import annotations

import sys
from typing import Any

HORIZON, ROUNDS, MEMBERS = 14, 10, 8
FORMULA = "died ~ arm + sex + " + " + ".join(f"x{number}" for number in range(20))
NO_PREDICTORS = ["patient_id", "site", "died"]


def table_one(table: str) -> None:
    import ledgerfed as lf

    lf.simulate_statistics(table, member_col="site").describe(["x0", "sex"], by="arm").summary()


def table_one_by_pandas(table: str) -> None:
    import pandas as pd

    rows = pd.read_csv(table)
    rows.groupby("arm")["x0"].describe()
    pd.crosstab(rows["sex"], rows["arm"])


def regression(table: str) -> None:
    import ledgerfed as lf

    lf.simulate_statistics(table, member_col="site").glm(FORMULA, family="binomial").summary()


def regression_by_statsmodels(table: str) -> None:
    import pandas as pd
    from statsmodels.formula.api import logit

    logit(f"{FORMULA} + site", pd.read_csv(table)).fit(disp=False).summary()


def simulated_forecasts(table: str) -> None:
    import pandas as pd

    import ledgerfed as lf

    rows = pd.read_csv(table, parse_dates=["ds"])
    lf.simulate(rows, h=HORIZON, n_members=MEMBERS).forecast(level=[80]).to_csv("forecasts.csv")


def members_forecasts(_table: str) -> None:
    import ledgerfed as lf

    lf.open("north/node", study="demand").forecast(h=HORIZON, level=[80]).to_csv("forecasts.csv")


def forecasts_by_mstl(table: str) -> None:
    import pandas as pd
    from statsforecast import StatsForecast
    from statsforecast.models import MSTL

    rows = pd.read_csv(table, parse_dates=["ds"])
    StatsForecast([MSTL([7])], "D").forecast(HORIZON, rows, level=[80]).to_csv("forecasts.csv")


def simulated_risks(table: str) -> None:
    import ledgerfed as lf

    lf.simulate_risk(table, member_col="site", outcome="died").summary()


def risks_by_scikit_learn(table: str) -> None:
    """Cross-validate the pooled model and each site's own, which is what says whether joining pays."""
    import pandas as pd
    from sklearn.model_selection import cross_val_predict

    pooled = pd.read_csv(table)
    for rows in (pooled, *(own for _, own in pooled.groupby("site"))):
        cross_val_predict(_pipeline(), rows.drop(columns=NO_PREDICTORS), rows["died"], method="predict_proba")


def members_risks(table: str) -> None:
    import ledgerfed as lf

    lf.open("north/node", study="deaths").predict(table).to_csv("risks.csv")


def fit_scikit_learn(table: str) -> None:
    import joblib
    import pandas as pd

    rows = pd.read_csv(table)
    joblib.dump(_pipeline().fit(rows.drop(columns=NO_PREDICTORS, errors="ignore"), rows["died"]), "model")


def predict_by_scikit_learn(table: str) -> None:
    import joblib
    import pandas as pd

    rows = pd.read_csv(table, index_col="patient_id")
    risks = pd.Series(joblib.load("model").predict_proba(rows)[:, 1], rows.index)
    risks.sort_values(ascending=False).to_csv("risks.csv")


def members_results(_table: str) -> None:
    import ledgerfed as lf

    for result in lf.open("north/node", study="trial").results.values():
        result.summary()


def network(table: str) -> None:
    import ledgerfed as lf

    lf.simulate_network(_clients(table), rounds=ROUNDS)


def network_by_numpy(table: str) -> None:
    """Average the same clients' weights in a plain loop, which checks nothing."""
    import numpy as np

    clients = _clients(table)
    weights = clients[0].get_parameters({})
    for _ in range(ROUNDS):
        fitted = [client.fit(weights, {})[0] for client in clients]
        weights = [np.mean(layer, axis=0) for layer in zip(*fitted, strict=True)]


def linked(table: str) -> None:
    import pandas as pd

    import ledgerfed as lf

    rows = pd.read_csv(table).rename(columns={"patient_id": "unique_id", "died": "y"})
    users, outcomes = rows.drop(columns=["site", "y"]), rows[["unique_id", "site", "y"]]
    lf.simulate_linked(outcomes, users=users, member_col="site", epsilon=3).summary()


class Perceptron:
    """A client with one hidden layer, which makes one pass over its rows in batches of 32."""

    def __init__(self, values: Any, outcomes: Any) -> None:
        self._values, self._outcomes = (values - 50) / 10, outcomes

    def get_parameters(self, _config: Any) -> list[Any]:
        import numpy as np

        rng = np.random.default_rng(0)
        return [rng.normal(0, 0.1, shape).astype(np.float32) for shape in ((20, 256), (256,))]

    def fit(self, parameters: list[Any], _config: Any) -> tuple[list[Any], int, dict[str, float]]:
        import numpy as np

        first, second = (layer.copy() for layer in parameters)
        for start in range(0, len(self._outcomes), 32):
            values, outcomes = self._values[start : start + 32], self._outcomes[start : start + 32]
            hidden = np.tanh(values @ first)
            errors = (1 / (1 + np.exp(-hidden @ second)) - outcomes) / len(outcomes)
            first -= 0.05 * values.T @ (np.outer(errors, second) * (1 - hidden**2))
            second -= 0.05 * errors @ hidden
        return [first, second], len(self._outcomes), {}

    def evaluate(self, parameters: list[Any], _config: Any) -> tuple[float, int, dict[str, float]]:
        import numpy as np

        log_odds = np.tanh(self._values @ parameters[0]) @ parameters[1]
        return float(np.mean(np.logaddexp(0, log_odds) - self._outcomes * log_odds)), len(log_odds), {}


def _clients(table: str) -> list[Perceptron]:
    import pandas as pd

    sites = (rows for _, rows in pd.read_csv(table).groupby("site"))
    return [Perceptron(rows.filter(regex="^x").to_numpy("f4"), rows["died"].to_numpy("f4")) for rows in sites]


def _pipeline() -> Any:
    from sklearn.compose import make_column_transformer
    from sklearn.linear_model import LogisticRegressionCV
    from sklearn.pipeline import make_pipeline
    from sklearn.preprocessing import OneHotEncoder, StandardScaler

    columns = make_column_transformer(
        (OneHotEncoder(drop="first"), ["arm", "sex"]), remainder=StandardScaler()
    )
    return make_pipeline(columns, LogisticRegressionCV(scoring="neg_log_loss"))


if __name__ == "__main__":
    globals()[sys.argv[1]](sys.argv[2])
