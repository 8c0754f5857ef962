# Fits each site's own model, combines the sites with metafor, and writes the answers for
# tests/tasks/statistics/conformance/test_named_sites_against_r.py. R needs metafor, sandwich, survival and jsonlite.
#
#     Rscript scripts/named_sites_answers.R

library(survival)
rows <- transform(rotterdam, risk = plogis(-2 + 0.02 * age + 0.15 * nodes))
slope_of <- function(fit, term, covariance = vcov) c(coef(fit)[[term]], sqrt(covariance(fit)[term, term]))
robust <- function(fit) sandwich::vcovHC(fit, "HC0")
exact_glm <- function(formula, family, own) glm(formula, family, own, epsilon = 1e-14)

# The logit of the AUROC, with DeLong's error by the delta method.
logit_auroc <- function(own) {
  ordered <- (sign(outer(own$risk[own$death == 1], own$risk[own$death == 0], "-")) + 1) / 2
  area <- mean(ordered)
  variance <- var(rowMeans(ordered)) / nrow(ordered) + var(colMeans(ordered)) / ncol(ordered)
  c(qlogis(area), sqrt(variance) / (area * (1 - area)))
}

rows$risk <- round(rows$risk, 6)
estimators <- list(
  gaussian = function(own) slope_of(lm(pgr ~ age + chemo, own), "age"),
  binomial = function(own) slope_of(exact_glm(death ~ chemo + age, binomial, own), "chemo"),
  poisson = function(own) slope_of(exact_glm(nodes ~ chemo + age, poisson, own), "chemo", robust),
  cox = function(own) slope_of(coxph(Surv(dtime, death) ~ nodes + age, own, eps = 1e-11), "nodes"),
  auroc = logit_auroc,
  intercept = function(own) slope_of(exact_glm(death ~ offset(qlogis(risk)), binomial, own), 1),
  slope = function(own) slope_of(exact_glm(death ~ qlogis(risk), binomial, own), 2)
)

combine <- function(estimator, sites) {
  own <- unname(sapply(split(rows, rows$year %% sites), estimator))
  pooled <- metafor::rma(own[1, ], sei = own[2, ], method = "DL")
  summary <- with(predict(pooled, pi.type = "Riley"), c(pred, ci.lb, ci.ub, pi.lb, pi.ub))
  list(coef = own[1, ], se = own[2, ], summary = summary)
}
answers <- lapply(c("3" = 3, "7" = 7), function(sites) lapply(estimators, combine, sites))
jsonlite::write_json(answers, "tests/tasks/statistics/conformance/r_named_sites.json", digits = I(10))
