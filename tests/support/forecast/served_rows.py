"""Turns an answer of /v1/forecasts into the rows of a forecast's table."""


def as_rows(answer):
    """Return the items of an answer under the names of the columns that the command and the node write."""
    rows = []
    for item in answer["items"]:
        row = {name: item[name] for name in ("unique_id", "ds", "cutoff", "round", "model", "manifest")}
        row |= {"ledgerfed": item["forecast"], "alone": item["local"], "naive": item["baseline"]}
        for interval in item["intervals"]:
            row[f"ledgerfed-lo-{interval['level']:g}"] = interval["lower"]
            row[f"ledgerfed-hi-{interval['level']:g}"] = interval["upper"]
        rows.append(row)
    return rows
