/* A model of ADR 81 in Promela: certified rounds on the embedded chain, against a host that lies.
 *
 * `make test-model` checks every case of tests/test_finality_model.py. For one case, with its counterexample:
 *
 *     spin -DWITHOUT=ONCE -search 0081-finality.pml && spin -DWITHOUT=ONCE -t -g 0081-finality.pml
 *
 * Member 0 is the host and a Byzantine validator: it has signed whatever suits it. Members 1 to 4 are
 * honest, and 4 has no seat at first. The host grows two branches, and shows either to any member at any
 * time. Two are enough: a violation takes two histories, and a signature on a third only binds its signer
 * further. There is no clock, so blocks may come at any speed, or not at all. A quorum has voted for each
 * change of committee that the host opens.
 *
 * A transcript is a decimal number with a digit for each event: 1, 2 sealed and scored; 3 certified;
 * 4 aborted; 5 the host convicted; 6 member 3 convicted; 7, 8 a new committee; 9 the host seated alone.
 *
 * Left out: liveness, lost disks, and branches of more than two rounds, two changes or nine events.
 */

/* The rules. -DWITHOUT=NAME leaves one out. A handover is the signature with which a validator of one epoch
 * confirms the start of the next. Its journal keeps what it has signed by the number of the epoch. */
#define EXECUTE 1      /* a member executes every block, and takes events only from its own execution */
#define KEEP 2         /* a member follows no branch that lacks a certificate which it has seen */
#define ONE_HISTORY 3  /* a validator signs a round only on branches with the scores that it first signed after */
#define QUORUM 4       /* nobody signs or believes in an epoch without the handovers of a quorum */
#define AFTER 5        /* a handover bars its signer from the old epoch's rounds, from the new one's first on */
#define BEFORE 6       /* a validator that has signed such a round gives no handover */
#define ONCE 7         /* a validator hands an epoch over to one committee only */
#define EARLIER 8      /* an epoch counts only if each earlier one has its handovers too */
#define UNCHANGED 9    /* an epoch needs handovers even if its committee stays the same */

/* The limits of the guarantee. -DBEYOND=NAME passes one; `handovers_needed` has those of small committees. */
#define OWNER 1        /* the host is also the contract's owner, so it can seat itself alone */
#define WINDOW 2       /* a round must be final at once, although a true fault can still be proved */

/* The invariants. -DONLY=NAME checks one; pan names a broken one by its number. */
#define ONE_RESULT 1   /* a round has one result; only after a true fault another, from the same scores */
#define NO_REMOVAL 2   /* no honest member is removed */
#define NO_LOSS 3      /* no round goes back at a site, unless a true fault was proved in its window */
#define STANDSTILL 4   /* a control that must break: the first and the last committee never both certify a round */

#ifndef WITHOUT
#define WITHOUT 0
#endif
#ifndef BEYOND
#define BEYOND 0
#endif
#ifndef ONLY
#define ONLY 0
#endif
#ifndef ROUNDS
#define ROUNDS 1       /* 1 or 2 */
#endif
#ifndef CHANGES
#define CHANGES 1      /* successive changes of committee on a branch: 1 or 2 */
#endif
#ifndef CHALLENGES
#define CHALLENGES 1   /* 0: the host proves no fault, which makes the search far smaller */
#endif
#ifndef FOUNDERS       /* The committees. Sets of members are bit masks; set all three, or none. */
#define FOUNDERS 15    /* {0, 1, 2, 3} */
#define SUCCESSOR 23   /* {0, 1, 2, 4} */
#define RIVAL 27       /* {0, 1, 3, 4} */
#endif

#define obeys(rule) (WITHOUT != rule)
#define invariant(n, holds) if :: (ONLY == 0 || ONLY == n) && !(holds) -> assert(0 == n) :: else fi

#define HOST 1
#define size(s) (((s) & 1) + ((s) >> 1 & 1) + ((s) >> 2 & 1) + ((s) >> 3 & 1) + ((s) >> 4 & 1))
#define quorum(s) (2 * size(s) / 3 + 1)
/* Two or three validators can do without one, or a lost member could never be removed. Two of three are safe
 * if none is faulty. One of two is not, since each can hand over to another committee. */
#define handover_quorum(s) (size(s) == 2 || size(s) == 3 -> size(s) - 1 : quorum(s))
#define handovers_needed(s) (obeys(QUORUM) -> handover_quorum(s) : (size(s) - 1) / 3 + 1)  /* or f + 1 */
/* The transcript t leads through p. */
#define through(t, p) (p == 0 || t == p || t / 10 == p || t / 100 == p || t / 1000 == p || t / 10000 == p || \
                       t / 100000 == p || t / 1000000 == p || t / 10000000 == p || t / 100000000 == p)

typedef Branch {
  int t;                                       /* the transcript */
  int scores[ROUNDS + 1], result[ROUNDS + 1];  /* by round, the transcripts after these events */
  bool fault[ROUNDS + 1];                      /* a true fault was proved in the round, after its scores */
  byte round = 1, epoch;
  byte committee[3] = FOUNDERS;                /* by epoch, as are the next two */
  byte start[3];                               /* its first round */
  byte handovers[3];                           /* who has signed its start */
  byte removed, signers;                       /* signers: of the present outcome */
  bool scored, window                          /* window: the last certificate can still be challenged */
}
typedef Journal {
  int bound[ROUNDS + 1];                       /* by round, the transcript on which it first signed */
  byte signed_to[CHANGES];                     /* by epoch, the last round that it signed in it */
  byte handed_from[CHANGES], handed_to[CHANGES]  /* by the old epoch, the earliest round and the new committee */
}
Branch branch[2];
Journal journal[4];
bool is_forked;
hidden byte i;                                 /* only for loops */

#define b (_pid % 2)                           /* each process works on one branch, B; C is the other */
#define B branch[b]
#define C branch[1 - b]
#define SEATS B.committee[B.epoch]

/* ---- The host, and the contract as far as members make the host obey it ---- */

#define has_room (B.t < 100000000)
#define may_log (has_room && !B.signers)       /* it asks for no signature that it will not use */
#define has_quorum (size((B.signers | HOST) & SEATS & ~B.removed) >= quorum(SEATS))
#define may_convict(who) (CHALLENGES && may_log && (SEATS & ~B.removed & who) && (B.scored || B.window))
#define may_open (may_log && B.epoch < CHANGES && !B.scored && !B.window && B.round <= ROUNDS)
inline log(digit) { B.t = 10 * B.t + digit; B.signers = 0 }
inline next_round() { B.scored = false; B.round++ }
#define open(digit, seats) log(digit); B.committee[B.epoch + 1] = seats; B.epoch++; B.start[B.epoch] = B.round; B.removed = 0
inline convict(digit, who) {
  log(digit); B.removed = B.removed | who;
  if :: B.window -> B.window = false; B.round--; B.result[B.round] = 0; B.scored = true :: else fi;
  B.fault[B.round] = B.fault[B.round] || who == HOST
}

active [2] proctype host() {
  if
  :: b == 0
  :: d_step { b == 1 ->  /* the second branch begins, at any moment, as a copy of the first */
       B.t = C.t; B.round = C.round; B.epoch = C.epoch; B.removed = C.removed;
       B.signers = C.signers; B.scored = C.scored; B.window = C.window;
       for (i : 1 .. ROUNDS) { B.scores[i] = C.scores[i]; B.result[i] = C.result[i]; B.fault[i] = C.fault[i] };
       for (i : 1 .. CHANGES) { B.committee[i] = C.committee[i]; B.start[i] = C.start[i]; B.handovers[i] = C.handovers[i] };
       is_forked = true }
  fi;
end: do
  :: d_step { may_log && !B.scored && B.round <= ROUNDS ->  /* the branches seal different updates */
              log(1 + b); B.scored = true; B.window = false; B.scores[B.round] = B.t }
  :: d_step { has_room && B.scored && has_quorum -> log(3); B.result[B.round] = B.t; B.window = CHALLENGES; next_round() }
  :: d_step { B.window -> B.window = false }
  :: d_step { may_log && !B.window && B.round < ROUNDS -> log(4); next_round() }
  :: d_step { may_convict(HOST) -> convict(5, HOST) }  /* it can always prove a true fault: its own */
  :: d_step { may_convict(8) && !obeys(EXECUTE) -> convict(6, 8) }
  /* The rival opens on the second branch only. A second change brings the founders back, or seats the
   * successor, also once more. */
  :: d_step { may_open -> open(7, (B.epoch == 0 -> SUCCESSOR : FOUNDERS)) }
  :: d_step { may_open && b == 1 -> open(8, (B.epoch == 0 -> RIVAL : SUCCESSOR)) }
  :: d_step { may_open && (BEYOND == OWNER || !obeys(EXECUTE)) -> open(9, HOST) }
  od
}

/* ---- Honest validators. They are not held to KEEP, which only gives the host more room. ---- */

#define ME (1 << _pid / 2)
#define J journal[_pid / 2 - 1]
#define is_handed(X, e) (size((X.handovers[e] | HOST) & X.committee[e - 1]) >= handovers_needed(X.committee[e - 1]) || \
                         !obeys(UNCHANGED) && X.committee[e] == X.committee[e - 1])
#define is_confirmed(X, e) (e == 0 || e == 1 && is_handed(X, 1) || e == 2 && is_handed(X, 2) && (is_handed(X, 1) || !obeys(EARLIER)))
#define is_free (!obeys(ONE_HISTORY) || through(B.t, J.bound[B.round]))
#define is_in_office (!obeys(AFTER) || B.epoch == CHANGES || !J.handed_from[B.epoch] || B.round < J.handed_from[B.epoch])

/* It hands the epoch `old` over, also a past one, and even if it has not seen that one confirmed. */
inline hand_over(old) {
  d_step { old < B.epoch && (B.committee[old] & ~B.handovers[old + 1] & ME) && !is_handed(B, old + 1) &&
           (!obeys(BEFORE) || J.signed_to[old] < B.start[old + 1]) &&
           (!obeys(ONCE) || !J.handed_to[old] || J.handed_to[old] == B.committee[old + 1]) ->
    B.handovers[old + 1] = B.handovers[old + 1] | ME; J.handed_to[old] = B.committee[old + 1];
    if :: !J.handed_from[old] || B.start[old + 1] < J.handed_from[old] -> J.handed_from[old] = B.start[old + 1] :: else fi }
}

active [8] proctype validator() {  /* members 1 to 4, on each branch */
end: do
  :: d_step { B.scored && (SEATS & ~B.removed & ~B.signers & ME) && !has_quorum && is_confirmed(B, B.epoch) && is_free && is_in_office ->
       B.signers = B.signers | ME;
       if :: !J.bound[B.round] -> J.bound[B.round] = B.t :: else fi;
       if :: B.epoch < CHANGES && B.round > J.signed_to[B.epoch] -> J.signed_to[B.epoch] = B.round :: else fi }
  :: hand_over(0)
#if CHANGES == 2
  :: hand_over(1)
#endif
  od
}

/* ---- A site that has read branch B, and is then shown C; or two sites, one on each ---- */

#define epoch_of(X, n) ((X.epoch > 0 && X.start[1] <= n) + (X.epoch > 1 && X.start[2] <= n))
#define believes(X, n) (X.result[n] && is_confirmed(X, epoch_of(X, n)))
#define excused(X, n) (BEYOND != WINDOW && X.fault[n])
#define NEWEST (B.result[ROUNDS] -> ROUNDS : 1)
/* C leads through the newest certificate, and still has it if the site has seen its window end. */
#define follows (!obeys(KEEP) || through(C.t, B.result[NEWEST]) && (B.window || C.result[NEWEST] == B.result[NEWEST]))

active [2] proctype site() {
end: do
  :: d_step { is_forked ->
       for (i : 1 .. ROUNDS) {
         invariant(ONE_RESULT, !believes(B, i) || !believes(C, i) ||
           B.scores[i] == C.scores[i] && (B.result[i] == C.result[i] || excused(B, i) || excused(C, i)));
         invariant(NO_LOSS, !believes(B, i) || !follows || C.result[i] == B.result[i] || excused(C, i))
       };
       invariant(NO_REMOVAL, !(B.removed & ~HOST));
       invariant(STANDSTILL, ONLY != STANDSTILL ||
         !(believes(B, 1) && epoch_of(B, 1) == 0 && believes(B, ROUNDS) && epoch_of(B, ROUNDS) == CHANGES)) }
  od
}
