# Imputes at four sites with the R code of the statistics guide, and writes the imputed values and mice::pool's
# answer for tests/tasks/statistics/conformance/test_imputation.py. R needs mice, survival and jsonlite.
#
#     Rscript scripts/imputation_answers.R

page <- paste(readLines("docs/tasks/statistics.md"), collapse = "\n")
code <- parse(text = sub("(?s).*## Impute missing values.*?```r\n(.*?)```.*", "\\1", page, perl = TRUE))

rows <- with(survival::pbc, data.frame(id, age, bili, copper, dead = as.integer(status == 2)))
stacked <- do.call(rbind, lapply(split(rows, rows$id %% 4), function(patients) eval(code)))
stacked <- stacked[order(stacked$imp, stacked$id), ]
copies <- unname(split(stacked, stacked$imp))

fits <- lapply(copies, function(copy) glm(dead ~ age + copper + factor(id %% 4), binomial, copy, epsilon = 1e-12))
pooled <- summary(mice::pool(fits), conf.int = TRUE)[2:3, ]
answer <- list(
  mice = format(packageVersion("mice")),
  pooled = with(pooled, list(coef = estimate, se = std.error, df = df, lower = conf.low, upper = conf.high)),
  copper = lapply(copies, function(copy) copy$copper[is.na(rows$copper)])
)
jsonlite::write_json(answer, "tests/tasks/statistics/conformance/r_imputation.json", auto_unbox = TRUE, digits = I(8))
