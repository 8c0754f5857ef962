"""Stands in for `flwr_datasets`: deals the training split of the stand-in `datasets` to the members."""

from datasets import load_dataset


class FederatedDataset:
    def __init__(self, dataset, partitioners):
        whole = load_dataset(dataset, "train")
        self._partitions = [whole.select(rows) for rows in partitioners["train"].dealt(whole)]

    def load_partition(self, partition_id, split="train"):
        assert split == "train"
        return self._partitions[partition_id]
