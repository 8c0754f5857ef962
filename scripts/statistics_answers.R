# R's answers to the conformance cases, on the pooled rows. scripts/statistics_answers.py runs it:
#
#     Rscript statistics_answers.R FOLDER
#
# FOLDER holds cases.json and a CSV file for each data set, and gets answers.json. A case's statements run in
# an environment with its rows `d`, and end with a call of table_one(), curves(), adjusted(), model(),
# repeated() or validation().

# A package that is not installed fails only the cases that need it.
installed <- function(names) Filter(function(name) nzchar(system.file(package = name)), names)
for (name in installed(c("survival", "sandwich", "lme4", "metafor"))) {
  suppressMessages(library(name, character.only = TRUE))
}
invisible(Sys.setlocale("LC_COLLATE", "C")) # levels are sorted as in Python

# Optimisers run to the end, so that a difference is not R's.
formals(glm)$control <- quote(glm.control(1e-12, 100))
lmer <- function(formula, data) {
  control <- lmerControl("bobyqa", optCtrl = list(rhoend = 1e-10))
  lme4::lmer(formula, data, REML = TRUE, control = control)
}
glmer <- function(formula, data, family) {
  control <- glmerControl("bobyqa", tolPwrss = 1e-12, optCtrl = list(rhoend = 1e-10, maxfun = 1e5))
  lme4::glmer(formula, data, family, control = control, nAGQ = 25)
}

# Rows: derive(), keep() and iptw() change the `d` of the case that calls them.

expressions <- function(...) as.list(substitute(list(...)))[-1]

derive <- function(...) {
  case <- parent.frame()
  columns <- expressions(...)
  case$d[names(columns)] <- lapply(columns, eval, case$d, case)
}

# Keeps the rows for which every condition is TRUE, and notes how many remain after each.
keep <- function(...) {
  case <- parent.frame()
  case$flow <- nrow(case$d)
  for (condition in expressions(...)) {
    case$d <- droplevels(case$d[which(eval(condition, case$d, case)), ])
    case$flow <- c(case$flow, nrow(case$d))
  }
}

# Keeps the rows that are complete for the propensity model and the further columns, and adds weights `w`.
iptw <- function(formula, estimand, ...) {
  case <- parent.frame()
  d <- case$d[complete.cases(case$d[c(all.vars(formula), as.character(expressions(...)))]), ]
  fit <- glm(formula, binomial, d)
  p <- fitted(fit)
  treated <- fit$y == 1
  d$w <- switch(estimand, ATE = ifelse(treated, 1 / p, 1 / (1 - p)), ATT = ifelse(treated, 1, p / (1 - p)))
  case$d <- d
  case$balance <- lapply(as.data.frame(design(fit)), function(x) {
    spread <- if (all(x %in% 0:1)) function(x) mean(x) * (1 - mean(x)) else var
    sd <- sqrt((spread(x[treated]) + spread(x[!treated])) / 2)
    smd <- function(w) (weighted.mean(x[treated], w[treated]) - weighted.mean(x[!treated], w[!treated])) / sd
    list(smd_before = smd(rep(1, nrow(d))), smd_after = smd(d$w))
  })
}

# Weights `w` each row by the inverse of its group's share at its site, or by 0 if that site lacks a group.
standardise <- function(by) {
  case <- parent.frame()
  group <- factor(eval(substitute(by), case$d))
  site <- factor(case$d$site)
  base <- if (is.null(case$d[["w"]])) rep(1, nrow(case$d)) else case$d$w
  has_all <- rowSums(table(site, group) == 0) == 0
  case$d$w <- base * ave(base, site, FUN = sum) / ave(base, site, group, FUN = sum) * has_all[site]
}

# Frequency weights: the answer on rows that are repeated so often. `nobs` counts the rows as they were.
repeated <- function(counts, answer) {
  case <- parent.frame()
  rows <- nrow(case$d)
  case$d <- case$d[rep(seq_len(rows), eval(substitute(counts), case$d)), ]
  stopifnot("a row is incomplete" = answer$nobs == nrow(case$d)) # the answer is evaluated only now
  modifyList(answer, list(nobs = rows))
}

bands <- function(x, edges) cut(x, edges, sprintf("(%g, %g]", head(edges, -1), edges[-1]))
days_between <- function(start, end) as.numeric(as.Date(end) - as.Date(start))

# Table 1

mean_of_pairs <- function(groups, distance) mean(combn(groups, 2, function(two) distance(two[[1]], two[[2]])))

smd_of_numbers <- function(a, b) abs(mean(a) - mean(b)) / sqrt((var(a) + var(b)) / 2)

# Yang and Dalton's, with a generalised inverse for levels that both groups lack, as in the package tableone.
smd_of_levels <- function(a, b) {
  shares <- lapply(list(a, b), function(x) as.vector(proportions(table(x)))[-1])
  covariances <- lapply(shares, function(p) diag(p, length(p)) - outer(p, p))
  axes <- eigen((covariances[[1]] + covariances[[2]]) / 2, symmetric = TRUE)
  along <- crossprod(axes$vectors, shares[[1]] - shares[[2]])
  sqrt(sum((along^2 / axes$values)[axes$values > 1e-12]))
}

described <- function(x) {
  missing <- sum(is.na(x))
  x <- x[!is.na(x)]
  if (is.factor(x)) return(list(missing = missing, levels = as.list(table(x))))
  quartiles <- setNames(quantile(x, 1:3 / 4, type = 7), c("q25", "median", "q75"))
  c(list(missing = missing, count = length(x), mean = mean(x), sd = sd(x)), quartiles)
}

# As in the package tableone, a level or a group without any value has no part in a test.
test_of_groups <- function(x, group) {
  rows <- droplevels(na.omit(data.frame(x, group = factor(group))))
  test <- if (is.factor(x)) {
    chisq.test(table(rows))
  } else {
    (if (nlevels(rows$group) == 2) t.test else oneway.test)(x ~ group, rows)
  }
  list(
    method = test$method, statistic = unname(test$statistic), df = I(unname(test$parameter)), p = test$p.value,
    is_rough = any(test$expected < 5)
  )
}

table_one <- function(..., by = NULL) {
  d <- parent.frame()$d
  group <- eval(substitute(by), d)
  if (!is.null(group)) d <- d[!is.na(group), ]
  columns <- expressions(...)
  names(columns) <- sapply(columns, all.vars)
  list(nobs = nrow(d), columns = lapply(columns, function(column) {
    x <- eval(column, d)
    if (is.null(group)) return(list(groups = list(all = described(x))))
    groups <- split(x, group[!is.na(group)])
    smd <- mean_of_pairs(lapply(groups, na.omit), if (is.factor(x)) smd_of_levels else smd_of_numbers)
    list(groups = lapply(c(groups, list(all = x)), described), smd = smd, test = test_of_groups(x, group[!is.na(group)]))
  }))
}

# Curves

# `steps` has the counts at each time of an event, which give the whole curve in a quarter of the bytes.
curve <- function(rows, times) {
  fit <- survfit(Surv(time, event) ~ 1, rows, conf.type = "log-log")
  median <- lapply(quantile(fit, 0.5), unname)
  step <- fit$n.event > 0
  answer <- list(
    rows = nrow(rows),
    ten_at_risk_until = sort(rows$time, decreasing = TRUE)[10],
    medians = list(median = median$quantile, lower = median$lower, upper = median$upper),
    steps = lapply(list(time = fit$time[step], at_risk = fit$n.risk[step], events = fit$n.event[step]), I)
  )
  if (is.null(times)) return(answer)
  at <- summary(fit, times, extend = TRUE)
  at <- list(time = at$time, at_risk = at$n.risk, survival = at$surv, lower = at$lower, upper = at$upper)
  c(answer, list(at_times = lapply(at, I)))
}

log_rank <- function(formula, rows) {
  test <- survdiff(formula, rows)
  list(statistic = test$chisq, df = sum(rowSums(as.matrix(test$exp)) > 0) - 1)
}

curves <- function(time, event, by = "all", times = NULL) {
  columns <- substitute(data.frame(time = t, event = e, group = g, site), list(
    t = substitute(time), e = substitute(event), g = substitute(by)
  ))
  rows <- na.omit(eval(columns, parent.frame()$d))
  answer <- list(nobs = nrow(rows), groups = lapply(split(rows, rows$group, drop = TRUE), curve, times))
  if (length(answer$groups) == 1) return(answer)
  answer$logrank <- log_rank(Surv(time, event) ~ group, rows)
  # Where no site has two groups, there is no test within sites.
  if (any(rowSums(table(rows$site, rows$group) > 0) > 1)) {
    answer$stratified_logrank <- log_rank(Surv(time, event) ~ group + strata(site), rows)
  }
  answer
}

# Curves with a competing event or the weights `w`: the share without the event, and its robust error.
adjusted <- function(time, event, competing = 0, by = "all", times, w = 1) {
  columns <- substitute(data.frame(time, fate = ifelse(event == 1, 1, 2 * competing), group = by, w, row))
  rows <- setNames(na.omit(eval(columns, parent.frame()$d)), c("time", "fate", "group", "w", "row"))
  list(nobs = nrow(rows), adjusted = lapply(split(rows, rows$group, drop = TRUE), function(own) {
    fit <- survfit(Surv(time, factor(fate, 0:2)) ~ 1, own, weights = w, id = row)
    at <- summary(fit, times, extend = TRUE)
    at_risk <- sapply(times, function(time) sum(own$time >= time))
    lapply(list(time = times, at_risk = at_risk, free = 1 - at$pstate[, 2], se = at$std.err[, 2]), I)
  }))
}

# Regressions

# Fine and Gray's rows, with each site's own curve of censoring. They replace the case's `d`.
subdistribution <- function(formula) {
  case <- parent.frame()
  d <- case$d[complete.cases(case$d[all.vars(formula)]), ]
  case$patients <- nrow(d)
  formula <- update(formula, . ~ . + site + row)
  case$d <- do.call(rbind, lapply(split(d, d$site), function(own) finegray(formula, own, etype = "1")))
}

# A basis of the natural cubic splines with these knots, whose first column is x.
natural <- function(x, knots) {
  basis <- splines::ns(x, knots = head(knots[-1], -1), Boundary.knots = range(knots))
  cbind(x, basis[, -ncol(basis), drop = FALSE])
}

# The answer of a fit with the term natural(column, knots): its tests, and contrasts with the middle.
with_spline <- function(fit, knots, zph = NULL) {
  own <- which(startsWith(names(coef(fit)), "natural("))
  wald <- function(i) list(statistic = c(coef(fit)[i] %*% solve(vcov(fit)[i, i], coef(fit)[i])), df = length(i))
  values <- c(range(knots), (median(knots) + range(knots)) / 2)
  contrast <- sweep(natural(values, knots), 2, natural(median(knots), knots))
  se <- sqrt(diag(contrast %*% vcov(fit)[own, own] %*% t(contrast)))
  others <- grep("^\\(Intercept|^factor\\(site", names(coef(fit))[-own], value = TRUE, invert = TRUE)
  by_term <- function(values) as.list(setNames(values[others], renamed(others, fit)))
  answer <- list(
    nobs = nrow(model.frame(fit)), params = by_term(coef(fit)), bse = by_term(sqrt(diag(vcov(fit)))),
    spline_tests = list("any effect" = wald(own), "not linear" = wald(own[-1])),
    spline_curve = list(value = values, coef = c(contrast %*% coef(fit)[own]), se = se)
  )
  if (is.null(zph)) return(answer)
  tests <- cox.zph(fit, zph)$table
  rownames(tests) <- sub("^natural\\((.*), k\\)$", "rcs(\\1)", rownames(tests))
  c(answer, list(ph_test = apply(tests, 1, function(row) list(statistic = row[["chisq"]], df = row[["df"]]))))
}

# An answer without the terms that R leaves out, or whose estimates run to infinity.
estimable <- function(answer) {
  stands <- sapply(answer$bse, function(se) is.finite(se) && se > 0 && se < LARGEST_SE)
  answer$not_estimable <- I(names(which(!stands)))
  answer[c("params", "bse")] <- lapply(answer[c("params", "bse")], `[`, stands)
  answer
}

# statsmodels' names for R's names of coefficients.
renamed <- function(terms, fit) {
  frame <- model.frame(fit)
  spelled <- function(name) {
    name <- sub("^([A-Za-z0-9]+\\.[A-Za-z0-9.]+)$", 'Q("\\1")', name)
    name <- sub("^factor\\(", "C(", name)
    name <- sub('^relevel\\((.*), "(.*)"\\)$', 'C(\\1, Treatment("\\2"))', name)
    name <- sub("^(log|log1p|sqrt)\\(", "np.\\1(", name)
    sub("^", " ** ", name, fixed = TRUE)
  }
  known <- c("(Intercept)" = "Intercept")
  for (name in names(frame)) {
    levels <- levels(frame[[name]])
    known[paste0(name, levels)] <- paste0(spelled(name), if (length(levels)) sprintf("[T.%s]", levels))
  }
  vapply(strsplit(terms, ":"), function(parts) paste(known[parts], collapse = ":"), "")
}

# The columns of the terms, without any intercept.
design <- function(fit) {
  x <- model.matrix(fit)
  x <- x[, !grepl("^\\(Intercept|^factor\\(site", colnames(x)), drop = FALSE]
  colnames(x) <- renamed(colnames(x), fit)
  x
}

# A site's own estimate of the last column of x, and its standard error.
own_estimate <- function(fit, frame, x) {
  y <- model.response(frame)
  known <- if (is.null(model.offset(frame))) numeric(nrow(x)) else model.offset(frame)
  own <- if (inherits(fit, "coxph")) {
    stratum <- c(frame[startsWith(names(frame), "strata(")], list(rep(1, nrow(x))))[[1]]
    coxph(y ~ x + offset(known) + strata(stratum), control = coxph.control(1e-11, iter.max = 100))
  } else {
    glm(y ~ x + offset(known), family(fit))
  }
  last <- length(coef(own))
  unname(c(coef(own)[last], sqrt(diag(vcov(own)))[last]))
}

# An estimate that runs to infinity stops with a standard error in the thousands; a finite one with a few.
LARGEST_SE <- 100

# Each row's probability of an event, given their number, from the distributions of the rows before and after it.
given_events <- function(predictor, y) {
  p <- plogis(predictor + uniroot(function(a) sum(plogis(predictor + a) - y), c(-50, 50))$root)
  add <- function(chances, q) c(chances * (1 - q), 0) + c(0, chances * q)
  before <- Reduce(add, p, 1, accumulate = TRUE, simplify = FALSE)
  after <- rev(Reduce(add, rev(p), 1, accumulate = TRUE, simplify = FALSE))
  of_others <- function(i) sum(before[[i]][seq_len(sum(y))] * after[[i + 1]][sum(y):1], na.rm = TRUE)
  p * sapply(seq_along(y), of_others) / before[[length(y) + 1]][sum(y) + 1]
}

# A site's gradient and information at the common slopes, and its residuals' scores if its variance needs them.
at_common_slopes <- function(fit, frame, x, slopes) {
  y <- model.response(frame)
  known <- if (is.null(model.offset(frame))) numeric(nrow(x)) else model.offset(frame)
  if (inherits(fit, "coxph") && !inherits(fit, "clogit")) {
    if (!any(y[, "status"] == 1)) return(NULL)
    stratum <- c(frame[startsWith(names(frame), "strata(")], list(rep(1, nrow(x))))[[1]]
    own <- coxph(y ~ x + offset(known) + strata(stratum), init = slopes, iter.max = 0, x = TRUE)
    residuals <- matrix(residuals(own, "schoenfeld"), ncol = ncol(x))
    information <- rowSums(array(coxph.detail(own)$imat, c(ncol(x), ncol(x), length(coxph.detail(own)$time))), dims = 2)
    return(list(gradient = colSums(residuals), information = (information + crossprod(residuals)) / 2))
  }
  family <- if (inherits(fit, "clogit")) binomial() else family(fit)
  y <- if (inherits(fit, "clogit")) y[, "status"] else if (is.factor(y)) as.numeric(y) - 1 else y
  if (family$family != "gaussian" && (all(y == 0) || (family$family == "binomial" && all(y == 1)))) return(NULL)
  predictor <- drop(x %*% slopes) + known
  mean <- fitted(glm(y ~ offset(predictor), family))
  variance <- family$variance(mean)
  centred <- sweep(x, 2, colSums(x * variance) / sum(variance))
  if (family$family != "binomial") {
    scores <- centred * (y - mean)
    information <- crossprod(centred * sqrt(variance))
    return(list(gradient = colSums(scores), information = information, scores = scores, residuals = y - mean))
  }
  scores <- centred * (y - given_events(predictor, y))
  expected <- function(shift) colSums(centred * given_events(predictor + shift, y))
  information <- apply(centred, 2, function(column) (expected(1e-5 * column) - expected(-1e-5 * column)) / 2e-5)
  list(gradient = colSums(scores), information = 0.95 * as.matrix(information) + 0.05 * crossprod(scores))
}

# The one-step estimates of the sites, pooled as DerSimonian and Laird do.
pooled_by_scores <- function(term, fit, site) {
  frame <- model.frame(fit)
  x <- design(fit)
  params <- if (inherits(fit, "merMod")) fixef(fit) else coef(fit)
  slopes <- setNames(params, renamed(names(params), fit))[colnames(x)]
  kind <- if (inherits(fit, "coxph")) "cox" else family(fit)$family
  own <- do.call(rbind, lapply(split(seq_along(site), site), function(i) {
    at <- if (length(unique(x[i, term])) > 1) at_common_slopes(fit, frame[i, ], x[i, , drop = FALSE], slopes)
    if (is.null(at)) return(NULL)
    inverse <- MASS::ginv(at$information)
    j <- match(term, colnames(x))
    if (abs((inverse %*% at$information)[j, j] - 1) > 1e-6) return(NULL)
    variance <- inverse[j, j]
    if (kind == "poisson") variance <- max(variance, sum((at$scores %*% inverse[, j])^2) / (1 - 1 / length(i)))
    dispersion <- if (kind == "gaussian") var(at$residuals) else 1
    data.frame(estimate = slopes[[term]] + sum(inverse[j, ] * at$gradient), variance, dispersion)
  }))
  pooled <- with(own, rma(estimate, variance * weighted.mean(dispersion, 1 / variance), method = "DL"))
  with(pooled, list(sites = k, df = k - 1, Q = QE, I2 = I2 / 100, tau2 = tau2, coef = beta[1], se = se))
}

pooled_in_two_stages <- function(term, fit, site) {
  frame <- model.frame(fit)
  x <- design(fit)
  x <- x[, c(setdiff(colnames(x), term), term), drop = FALSE] # last, it is NA unless the site identifies it
  own <- sapply(split(seq_along(site), site), function(i) {
    if (length(unique(x[i, term])) == 1) c(NA, NA) else own_estimate(fit, frame[i, ], x[i, , drop = FALSE])
  })
  is_linear <- !inherits(fit, "coxph") && family(fit)$family == "gaussian"
  unit <- (if (is_linear) sigma(fit) else 1) / sd(x[, term])
  own <- own[, which(is.finite(own[1, ]) & own[2, ] > 0 & own[2, ] < LARGEST_SE * unit)]
  pooled <- rma(own[1, ], sei = own[2, ], method = "DL")
  with(pooled, list(sites = k, df = k - 1, Q = QE, I2 = I2 / 100, tau2 = tau2, coef = beta[1], se = se))
}

proportional_hazards <- function(fit, transform) {
  table <- cox.zph(fit, transform, terms = FALSE)$table
  rownames(table) <- c(renamed(head(rownames(table), -1), fit), "GLOBAL")
  apply(table, 1, function(row) list(statistic = row[["chisq"]], df = row[["df"]]))
}

model <- function(fit, cov_type = "nonrobust", two_stage = NULL, one_step = NULL, zph = NULL) {
  site <- as.character(parent.frame()$d[rownames(model.frame(fit)), "site"])
  is_mixed <- inherits(fit, "merMod")
  covariance <- switch(cov_type,
    # At an SD of 0 lme4 keeps no Hessian; the slopes are then uncorrelated with the SD, so none is needed.
    nonrobust = if (inherits(fit, "glmerMod")) vcov(fit, use.hessian = !isSingular(fit)) else vcov(fit),
    cluster = vcovCL(fit, site, type = "HC0"),
    patient = vcovCL(fit, parent.frame()$d[rownames(model.frame(fit)), "patient"], "HC0", cadjust = FALSE),
    vcovHC(fit, cov_type)
  )
  params <- if (is_mixed) fixef(fit) else coef(fit)
  of_sites <- startsWith(names(params), "factor(site)")
  shown <- names(params)[!of_sites & !(any(of_sites) & names(params) == "(Intercept)")]
  by_term <- function(values) as.list(setNames(values[shown], renamed(shown, fit)))
  bse <- sqrt(diag(as.matrix(covariance)))
  answer <- list(nobs = length(site), params = by_term(params), bse = by_term(bse))
  if (is_mixed) answer$site_sd <- unname(attr(VarCorr(fit)$site, "stddev"))
  if (inherits(fit, "glm") && family(fit)$family == "poisson" && all(weights(fit) == 1)) {
    answer$dispersion <- sum(residuals(fit, "pearson")^2) / df.residual(fit)
  }
  if (!is.null(zph)) answer$ph_test <- proportional_hazards(fit, zph)
  if (!is.null(two_stage)) answer$heterogeneity <- Map(pooled_in_two_stages, two_stage, list(fit), list(site))
  if (!is.null(one_step)) answer$heterogeneity <- Map(pooled_by_scores, one_step, list(fit), list(site))
  answer
}

# Repeated measures, by REML. The rows have a `patient` and a `visit`; `sites` is "fixed", "none" or "random".
repeated <- function(formula, column, covariance = "unstructured", sites = "fixed") {
  d <- droplevels(na.omit(parent.frame()$d[unique(c(all.vars(formula), "patient", "visit", "site"))]))
  d <- transform(d, place = as.integer(factor(visit)), site = factor(site))
  if (sites == "fixed") formula <- update(formula, . ~ . + site)
  arguments <- list(formula, d, control = list(maxIter = 500, msMaxIter = 500, tolerance = 1e-9))
  if (covariance == "unstructured") {
    within <- if (sites == "random") ~ place | site / patient else ~ place | patient
    arguments$correlation <- nlme::corSymm(form = within)
    arguments$weights <- nlme::varIdent(form = ~ 1 | place)
  } else {
    within <- if (sites == "random") ~ 1 | site / patient else ~ 1 | patient
    arguments$correlation <- nlme::corCompSymm(form = within)
  }
  if (sites == "random") arguments$random <- ~ 1 | site
  fit <- do.call(if (sites == "random") nlme::lme else nlme::gls, arguments)

  params <- if (sites == "random") nlme::fixef(fit) else coef(fit)
  shown <- names(params)[!startsWith(names(params), "site") & !(sites == "fixed" & names(params) == "(Intercept)")]
  by_term <- function(values) as.list(setNames(values[shown], renamed(shown, lm(formula, d))))
  answer <- list(nobs = nrow(d), params = by_term(params), bse = by_term(sqrt(diag(vcov(fit)))))
  # The degrees of freedom of emmeans are simulated, so they are not kept.
  c(answer, compared(lm(formula, d), column, "visit", params, vcov(fit)))
}

# The differences and the adjusted means of emmeans, for a fit's own coefficients unless others are given.
compared <- function(fit, column, by = NULL, params = NULL, covariance = NULL) {
  grid <- emmeans::ref_grid(fit, data = eval(fit$call$data, parent.frame()), offset = 0)
  if (!is.null(params)) grid@bhat <- unname(params)
  if (!is.null(covariance)) grid@V <- unname(as.matrix(covariance))
  means <- emmeans::emmeans(grid, column, by)
  levels_in <- function(rows) if (is.null(by)) rep("", nrow(rows)) else as.character(rows[[by]])
  differences <- as.data.frame(emmeans::contrast(means, "revpairwise", adjust = "none"))
  found <- list(contrasts = list(
    pair = I(gsub(paste0(column, "|[()]"), "", differences$contrast)), level = I(levels_in(differences)),
    estimate = I(differences$estimate), se = I(differences$SE)
  ))
  if (!inherits(fit, "coxph")) {
    means <- as.data.frame(summary(means, type = "response"))
    found$means <- list(
      group = as.character(means[[column]]), level = levels_in(means),
      mean = means[[length(by) + 2]], se = means$SE
    )
  }
  found
}

# Validations. Rows have the outcome `y`, the weight `w`, the scores `auroc` and perhaps `against`, and with a
# horizon their `time` and `status`: 0 if censored, 1 for the event, and 2 for a competing one.

THRESHOLDS <- c(0.01, 0.02, 0.05, 0.1, 0.2, 0.3, 0.5, 0.7, 0.9)
delayedAssign("Hist", prodlim::Hist)
delayedAssign("strat", rms::strat)

# Returns a site's rows with their censoring weights, or none if nobody can stand for the censored.
weighted_for_censoring <- function(rows, horizon) {
  is_lost <- rows$status == 0 & rows$time <= horizon
  if (!any(is_lost)) return(rows)
  if (all(rows$time < horizon)) return(NULL)
  staying <- prodlim::prodlim(Hist(time, status > 0) ~ 1, rows, reverse = TRUE)
  just_before <- stepfun(staying$time, c(1, staying$surv), right = TRUE)
  transform(rows, w = ifelse(is_lost, 0, 1 / just_before(pmin(time, horizon))))
}

# Returns a group's rows with each site's own weights. If a site has none, or one above 10, the weights are of
# all rows, with times in hundredths of the horizon; the rows then have a `horizon` and one `site`.
weighted_group <- function(rows, horizon) {
  sites <- split(rows, rows$site, drop = TRUE)
  own <- do.call(rbind, lapply(sites, weighted_for_censoring, horizon))
  if (length(sites) == 1 || (NROW(own) == nrow(rows) && all(own$w <= 10))) return(own)
  hundredths <- ifelse(rows$time > horizon, 101, pmax(1, ceiling(round(100 * rows$time / horizon, 9))))
  weighted_for_censoring(transform(rows, time = hundredths, horizon = 100.5, site = factor(1)), 100.5)
}

areas_by_proc <- function(rows, scores) {
  rocs <- lapply(rows[scores], function(score) pROC::roc(rows$y, score, direction = "<", quiet = TRUE))
  areas <- lapply(rocs, function(roc) c(roc$auc, sqrt(pROC::var(roc))))
  if (length(scores) == 1) return(areas)
  gain <- areas$auroc[1] - areas$against[1]
  c(areas, list(gain = unname(c(gain, gain / pROC::roc.test(rocs$auroc, rocs$against)$statistic))))
}

# Its censoring model has a curve for each site, and fails at the time 0. Its conservative errors take the
# weights as known, as ours do; benchmarks/statistics/statistics_censoring.py measures what that costs.
areas_by_score <- function(rows, scores, horizon) {
  as_shares <- lapply(rows[scores], function(score) rank(score) / (length(score) + 1))
  shifted <- with(rows, data.frame(time = time + 1, status, site = droplevels(site)))
  censoring <- if (nlevels(shifted$site) == 1) Hist(time, status) ~ 1 else Hist(time, status) ~ strat(site)
  scored <- riskRegression::Score(as_shares, censoring, shifted,
    times = horizon + 1, cause = 1, metrics = "auc", cens.model = "cox", null.model = FALSE, conservative = TRUE
  )$AUC
  areas <- setNames(Map(c, scored$score$AUC, scored$score$se), scores)
  if (length(scores) == 1) areas else c(areas, list(gain = c(-scored$contrasts$delta.AUC, scored$contrasts$se)))
}

# DeLong's method from all pairs, with weights and by patient, which no package offers.
areas_by_pairs <- function(rows, scores, size = function(rows) sum(rows$w)) {
  cases <- rows[rows$y == 1, ]
  controls <- rows[rows$y == 0, ]
  orders <- Map(function(name) (1 + sign(outer(cases[[name]], controls[[name]], "-"))) / 2, scores)
  if (length(scores) == 2) orders$gain <- orders$auroc - orders$against
  lapply(orders, function(order) {
    of_cases <- drop(order %*% controls$w) / sum(controls$w)
    area <- weighted.mean(of_cases, cases$w)
    influence <- function(placements, own) own$w * (placements - area) / sum(own$w) / sqrt(1 - 1 / size(own))
    both <- c(influence(of_cases, cases), influence(drop(cases$w %*% order) / sum(cases$w), controls))
    c(area, sqrt(sum(rowsum(both, c(cases$patient, controls$patient))^2)))
  })
}

calibration <- function(rows, is_robust) {
  rows <- transform(rows[rows$w > 0, ], x = qlogis(pmin(pmax(auroc, 1e-8), 1 - 1e-8)))
  lapply(list(intercept = y ~ offset(x), slope = y ~ x), function(formula) {
    fit <- glm(formula, if (is_robust) quasibinomial else binomial, rows, weights = w)
    if (anyNA(coef(fit)) || any(diag(summary(fit)$cov.unscaled) > LARGEST_SE^3)) return(c(NA, NA))
    covariance <- if (is_robust) vcovCL(fit, rows$patient, "HC0", cadjust = FALSE) else vcov(fit)
    unname(c(tail(coef(fit), 1), sqrt(tail(diag(covariance), 1))))
  })
}

patients_with <- function(rows, outcome) length(unique(rows$patient[rows$y == outcome & rows$w > 0]))

# The sites' own AUROCs, weighted by their pairs. With one patient of an outcome, the error is the distance
# from chance.
areas_within_sites <- function(rows, scores, min_sites) {
  fewest <- function(own) min(patients_with(own, 0), patients_with(own, 1))
  paired <- Filter(function(own) fewest(own) > 0, split(rows, rows$member))
  if (length(paired) < min_sites) return(NULL)
  pairs <- sapply(paired, function(own) sum(own$w * own$y) * sum(own$w * (1 - own$y)))
  by_site <- lapply(paired, function(own) {
    areas <- areas_by_pairs(own, scores, function(rows) patients_with(rows, rows$y[1]))
    if (fewest(own) > 1) return(areas)
    Map(function(area, name) c(area[1], abs(area[1] - (name != "gain") / 2)), areas, names(areas))
  })
  Map(function(name) {
    own <- sapply(by_site, `[[`, name)
    c(sum(pairs * own[1, ]), sqrt(sum((pairs * own[2, ])^2))) / sum(pairs)
  }, names(by_site[[1]]))
}

spread_between_sites <- function(rows, is_robust) {
  sites <- Filter(function(own) min(patients_with(own, 0), patients_with(own, 1)) >= 5, split(rows, rows$site))
  estimates <- lapply(sites, function(own) {
    area <- (if (is_robust) areas_by_pairs else areas_by_proc)(own, "auroc")$auroc
    c(list(auroc = c(qlogis(area[1]), area[2] / area[1] / (1 - area[1]))), calibration(own, is_robust))
  })
  Map(function(measure) {
    own <- Filter(function(estimate) all(is.finite(estimate)) && estimate[2] > 0, lapply(estimates, `[[`, measure))
    if (length(own) < 4) return(list(sites = length(own)))
    pooled <- rma(sapply(own, `[`, 1), sei = sapply(own, `[`, 2), method = "DL")
    ends <- predict(pooled, pi.type = "Riley", transf = if (measure == "auroc") plogis else identity)
    means <- with(ends, list(estimate = pred, lower = ci.lb, upper = ci.ub, new_site_lower = pi.lb, new_site_upper = pi.ub))
    with(pooled, list(sites = k, Q = QE, I2 = I2 / 100, tau2 = tau2, means = means))
  }, c("auroc", "intercept", "slope"))
}

net_benefit <- function(risk, rows) {
  sapply(THRESHOLDS, function(p) weighted.mean((risk >= p) * ifelse(rows$y == 1, 1, -p / (1 - p)), rows$w))
}

validation <- function(outcome, risk, against = NULL, by = NULL, trained = NULL, time = NULL, horizon = NULL,
                       competing = NULL, cluster_col = NULL, min_sites = 4) {
  columns <- c(
    y = outcome, auroc = risk, against = against, by = by, trained = trained, time = time, competing = competing,
    site = "site", patient = c(cluster_col, "row")[1]
  )
  d <- transform(na.omit(setNames(parent.frame()$d[columns], names(columns))), w = 1, site = factor(site), member = site)
  scores <- intersect(c("auroc", "against"), names(d))
  is_robust <- !is.null(c(horizon, cluster_col))
  if (!is.null(horizon)) {
    d$status <- ifelse(d$y == 1, 1, if (is.null(competing)) 0 else 2 * d$competing)
    d$y <- d$y * (d$time <= horizon)
    d$time[d$status == 0 & d$time == horizon] <- horizon + 0.5 # such a patient is known to have no event
  }
  groups <- list(all = d)
  if (!is.null(trained)) groups[c("not in the training", "in the training")] <- split(d, d$trained)
  if (!is.null(by)) groups <- c(groups, split(d, paste(by, "=", d$by)))
  with_own_weights <- d
  if (!is.null(horizon)) {
    groups <- lapply(groups, weighted_group, horizon)
    with_own_weights <- do.call(rbind, lapply(split(d, d$site), weighted_for_censoring, horizon))
  }
  figures_of <- function(rows) {
    areas <- if (!is.null(horizon)) {
      areas_by_score(rows, scores, c(rows$horizon, horizon)[1])
    } else {
      (if (is_robust) areas_by_pairs else areas_by_proc)(rows, scores)
    }
    means <- with(rows, list(expected = mean(auroc), observed = mean(w * y), brier = mean(w * (y - auroc)^2)))
    figures <- list(rows = nrow(rows), events = patients_with(rows, 1), means = means, areas = areas, calibration = calibration(rows, is_robust))
    figures$within <- areas_within_sites(rows, scores, min_sites)
    figures
  }
  leading <- groups[[if (is.null(trained)) "all" else "not in the training"]]
  risks <- list(model = leading$auroc, treat_all = 1)
  if (!is.null(against) && all(d$against >= 0 & d$against <= 1)) risks$against <- leading$against
  list(
    nobs = nrow(groups$all), groups = lapply(groups, figures_of), net_benefit = lapply(risks, net_benefit, leading),
    heterogeneity = spread_between_sites(with_own_weights, is_robust)
  )
}

answer_to <- function(case, folder) {
  d <- read.csv(file.path(folder, paste0(case$data, ".csv")), na.strings = "", stringsAsFactors = TRUE)
  scope <- list2env(list(d = transform(d, row = seq_len(nrow(d)))), parent = globalenv())
  told <- function(condition) message(case$name, ": ", trimws(conditionMessage(condition)))
  answer <- withCallingHandlers(eval(parse(text = case$r), scope), error = told, warning = function(warning) {
    told(warning)
    invokeRestart("muffleWarning")
  })
  if (!is.null(scope$patients)) answer$nobs <- scope$patients
  if (!is.null(scope$flow)) answer$flow <- c(scope$flow, answer$nobs)
  if (is.null(answer$adjusted)) answer$balance <- scope$balance
  c(list(checksum = case$checksum), answer)
}

folder <- commandArgs(TRUE)[1]
cases <- jsonlite::read_json(file.path(folder, "cases.json"))
packages <- c("survival", "sandwich", "lme4", "metafor", "pROC", "prodlim", "riskRegression", "nlme", "emmeans", "jsonlite")
versions <- c(R = format(getRversion()), Map(function(name) packageDescription(name)$Version, installed(packages)))
found <- list(versions = versions, answers = lapply(cases, answer_to, folder))
jsonlite::write_json(found, file.path(folder, "answers.json"), auto_unbox = TRUE, digits = I(8), na = "null")
