"""docs/tasks/statistics.md: from a data frame to real nodes and back. `make test-all` installs R."""

import re
import sys
from pathlib import Path

import pandas as pd
import pytest
from support.harness.command_line import run_in_shell, text_of, until_said

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]
PAGE = Path(__file__).parents[2] / "docs" / "tasks" / "statistics.md"
RSCRIPT = f"RETICULATE_PYTHON={sys.executable} {Path(sys.prefix, 'r', 'bin', 'Rscript')}"
SECTION = text_of(PAGE, "Run statistics from R")
SIMULATE, PROPOSE, APPROVE, RESULTS = re.findall(r"(?ms)^```r\n(.*?)^```$", SECTION)
AT_A_SITE = 'lf <- reticulate::import("ledgerfed"); own <- readRDS("own.rds")\n'
KEEP = """
stopifnot(is.character(model$table$term), is.character(table1$table$level), "age" %in% names(model$params))
stopifnot(with(table1$table, missing[column == "anaemic" & group == "all"] == sum(is.na(d$hgb))))
for (k in 0:3) { dir.create(paste0("s", k)); saveRDS(d[d$site == k, ], sprintf("s%d/own.rds", k)) }
write.csv(model$release()$table, "simulated.csv", row.names = FALSE)
"""
MISSING = """
lf <- reticulate::import("ledgerfed")
d <- data.frame(site = 1:60 %% 2, i = c(NA, 1:59), l = c(NA, NA, 1:58 > 20), s = c("a", "b", NA))
d$f <- factor(d$s, c("b", "a"))
table <- lf$simulate_statistics(d, "site", rows_per_column = 5)$describe(c("i", "l", "s", "f"))$table
stopifnot(sapply(split(table$missing, table$column), max) == c(f = 20, i = 1, l = 2, s = 20))
options(reticulate.pandas_use_nullable_dtypes = FALSE)
lf$simulate_statistics(d, "site")
"""


def test_the_page_gives_on_real_nodes_what_it_simulates(tmp_path):
    scripts = {"propose": PROPOSE, "approve": APPROVE, "results": RESULTS}
    for name, code in scripts.items():
        (tmp_path / f"{name}.R").write_text(AT_A_SITE + code)
    (tmp_path / "simulate.R").write_text(SIMULATE + KEEP)
    script = f"""exec >> printed 2>> said; export no_proxy=127.0.0.1
        {RSCRIPT} simulate.R
        ledgerfed init --consortium --name clinics --members 4
        ledgerfed up --dir s0/node &
        ledgerfed invite s1 s2 s3 --dir s0/node > lines
        for n in 1 2 3; do $(sed -n ${{n}}p lines) --dir s$n/node & done
        ledgerfed approve s1 s2 s3 --yes --dir s0/node
        {until_said("^[^:]* is in the federation .* of 4 members", 4, 4)}
        (cd s0; cp ../plan.toml .; {RSCRIPT} ../propose.R)
        {until_said("proposes the study", 3, 4)}
        for n in 1 2 3; do (cd s$n; {RSCRIPT} ../approve.R); done
        (cd s3; {RSCRIPT} ../results.R)
    """
    assert run_in_shell(script, tmp_path, 800).code == 0, (tmp_path / "said").read_text("utf-8")[-3000:]
    pd.testing.assert_frame_equal(*map(pd.read_csv, (tmp_path / "s3/model.csv", tmp_path / "simulated.csv")))
    assert (tmp_path / "s3/curves.png").stat().st_size
    shown = (tmp_path / "printed").read_text("utf-8")
    assert all(words in shown for words in ("Fine-Gray regression", "cumulative incidence of ptime"))


def test_no_na_becomes_a_value(tmp_path):
    (tmp_path / "missing.R").write_text(MISSING)
    assert "R's NA in the column 'i' has arrived as" in run_in_shell(f"{RSCRIPT} missing.R", tmp_path).err


@pytest.mark.parametrize(("version", "is_old"), [("1.28", True), ("1.45.0", False)])
def test_an_old_reticulate_is_named(tmp_path, version, is_old):
    posing = f'packageVersion <- function(name) package_version("{version}")'
    (tmp_path / "old.R").write_text(f'{posing}\nlf <- reticulate::import("ledgerfed")\n')
    ended = run_in_shell(f"{RSCRIPT} old.R", tmp_path)
    assert (ended.code, f"reticulate 1.45 or newer, and this is {version}," in ended.err) == (0, is_old)
