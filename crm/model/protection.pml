/* A Spin model of the watchdog protection rule of crm/fence. README.md maps each step to the code.
 *
 * The model has one guest, two nodes, and a master on a third node. Every fault can happen to node A.
 * Node B represents all other nodes: it only sends and receives the guest, and may die. A service on B
 * is in state fence or recovery only if B is the source of a migration. Steps are atomic, and any
 * enabled step may come next.
 *
 * model_test.go defines PERL and every NO_<CLAUSE> as 0 or 1. PERL selects the LRM of the Perl stack,
 * and NO_<CLAUSE> removes one clause from the rule. */

#define A 0
#define B 1

mtype = {
  NONE, STOPPED, STARTED, STOPPING, MIGRATE, RELOCATE, FREEZE, ERROR, FENCE, RECOVERY, /* of the service */
  ARRIVING, AWAITED,           /* in the view of the LRM: a migration from B, a relocation from B */
  ARMED, DISARM_FREEZE, DISARM_IGNORE,
  UP, CUT, OFF,                /* node A */
  OK, FAILED                   /* result of a command */
};

typedef Status { mtype state = NONE; bit node; bit guarded; mtype disarm = ARMED };

Status file;        /* manager_status */
Status mem;         /* the same in the memory of the master */
bit unwritten;      /* mem has a command, with a new UID, that is not in file yet */
bit hasLock;        /* the master holds the lock of A */
bit confirmed;      /* a fence device or the administrator has confirmed that A is off */
bit readVouch; mtype readResult = NONE;  /* A's acknowledgement and result for the command in mem, as last read */
byte announced;     /* 1 if the master has read that A is about to be reset, 2 if that time has passed */
byte seen;          /* while disarmed: 1 if the master has seen A as a member, 2 if it has also written since */

bit config;         /* the node that has the guest's configuration */
bit runsA, runsB;
bit movedByB;       /* B has carried out the move that file orders */

mtype link = UP;
bit watchdog;       /* A's watchdog is open; it opens with the lock, and stays open if the LRM exits or is killed */
bit alive = 1;
mtype view = NONE; bit viewDisarmed, viewGuarded; /* what the LRM read last, however long ago */
mtype job = NONE;                        /* the command that a worker is executing */
mtype result = NONE;                     /* not written yet */
/* UIDs are not modelled. Instead, these bits and results are cleared when a new command is written. */
bit viewCurrent, jobCurrent;
bit lrmVouch, lrmLists; mtype lrmResult = NONE;   /* lrm_status of A */
bit oldBoot;                             /* A acknowledged the migration before it last went off */

#define keepsWatchdog(s) (s == STARTED || s == STOPPING || s == MIGRATE || s == RELOCATE)
#define moves(s)         (s == MIGRATE || s == RELOCATE)
#define fenced(s)        (s == FENCE || s == RECOVERY)
#define busy(s)          (keepsWatchdog(s) || fenced(s) || s == ARRIVING || s == AWAITED)
#define arrives(e)       (e.node == B && (e.state == MIGRATE || fenced(e.state)))
#define listed           (PERL || lrmLists)
#define stray            (runsA && config == B) /* B died before its move of the configuration was replicated */
#define stepped          (mem.disarm == ARMED || moves(mem.state) || fenced(mem.state))
#define noOldStart       (view != STARTED && job != STARTED)
#define leftAlone        (file.state == NONE || file.disarm == DISARM_IGNORE && mem.disarm == DISARM_IGNORE)

#define missesDisarm     (mem.disarm == DISARM_FREEZE && link != UP && !moves(mem.state) && !PERL)

#define unlisted (mem.state == RECOVERY && mem.node == B && (!listed || NO_TARGET))
#define provable (mem.guarded || NO_CHECK)

/* A counterexample prints the names of its steps. */
#define step(name) printf(name); printf("\n")

/* ---- The master */

inline copy(from, to) { to.state = from.state; to.node = from.node; to.guarded = from.guarded; to.disarm = from.disarm }

inline newUID() { announced = (NO_ANNOUNCEMENT_ENDS -> announced : 0); unwritten = 1; readVouch = 0; readResult = NONE }

inline move(to) {
  mem.guarded = mem.guarded && (to != FREEZE || missesDisarm || NO_FREEZE) && (to != ERROR || !PERL || NO_ERROR);
  mem.state = to; newUID()
}

inline arrive(to, guard) { mem.guarded = (to == A && guard); mem.node = to; move(STARTED) } /* protection is tracked only on A */

/* The status of the target is read once more. */
#define answered (!unwritten && (lrmVouch || readVouch && NO_LAST_READ))
inline migrated() { arrive(A, (mem.disarm == ARMED && answered && !NO_ARRIVAL || NO_MIGRATION)) }

inline dropGuards() {
  mem.guarded = mem.guarded && (NO_DISARM || mem.state == STOPPED && mem.disarm == DISARM_FREEZE || /* cluster shutdown */
    missesDisarm ||
    fenced(mem.state) && (mem.disarm == DISARM_FREEZE || link != UP || NO_BY_HAND))
}

inline masterReads() {
  if :: !unwritten && (mem.node == A || NO_LAST_READ) -> readVouch = lrmVouch; readResult = lrmResult :: else fi;
  if :: mem.disarm != ARMED -> dropGuards(); seen = (link == UP && seen == 0 -> 1 : seen) :: else fi
}

inline updateGuards() {
  if
  :: mem.disarm == ARMED && mem.node == A && !NO_ANSWER &&
     (readVouch || readResult != NONE && keepsWatchdog(mem.state) || readResult == OK && mem.state == STOPPED) -> mem.guarded = 1
  :: else
  fi
}

inline masterWrites() {
  if
  :: unwritten -> viewCurrent = 0; jobCurrent = 0; result = NONE; movedByB = 0; oldBoot = 0; lrmLists = lrmLists && stray; /* fewer states */
     if :: !NO_CURRENT_UID -> lrmVouch = 0; lrmResult = NONE :: else fi
  :: else
  fi;
  copy(mem, file); unwritten = 0; hasLock = 0;
  seen = (mem.disarm == ARMED -> 0 : (seen == 1 -> 2 : seen))
}

inline newMaster() {
  copy(file, mem); mem.guarded = mem.guarded && !NO_FILE;
  unwritten = 0; hasLock = 0; announced = 0; readVouch = 0; readResult = NONE; seen = (seen == 1 -> 0 : seen)
}

#define mayFence (mem.node == A && link != UP && stepped && !NO_FENCING && (provable || confirmed) && \
  (keepsWatchdog(mem.state) || mem.state == STOPPED || mem.state == FREEZE && confirmed))
inline fence() { mem.guarded = mem.guarded || confirmed; move(FENCE) }

/* This is the only timing assumption: an open watchdog resets its node before the master gets the
 * lock. The master skips that wait when a reset that A has announced is over, and then relies on the
 * expiry of the lock alone. */
#define mayTakeLock (mem.state == FENCE && mem.node == A && (!watchdog || announced == 2 && link == CUT))
inline takeLock() { hasLock = 1; move(RECOVERY) }

#define mayRecover (mem.state == RECOVERY && mem.node == A && (config == B || provable || confirmed))
inline recover() {
  if
  :: config == B -> arrive(B, 0)
  :: else -> assert(!runsA && job != STARTED); /* SAFETY: the guest is not taken from where it runs */
     config = B; arrive(B, 1)
  fi
}

inline recoverAlone() {
  if :: mayFence -> fence(); masterWrites() :: else fi;
  if :: mayTakeLock -> takeLock() :: else fi;
  if :: mayRecover -> recover() :: else fi;
  assert(config == B && mem.node == B) /* a protected guest of a dead node is recovered */
}

/* ---- The LRM of A. It has none of the rules in lrm/internal/selffence/perlmaster.go. */

inline lrmReads() {
  view = (file.node == A -> file.state : (arrives(file) -> ARRIVING : (file.state == RELOCATE -> AWAITED : NONE)));
  viewDisarmed = (file.disarm != ARMED); viewGuarded = !PERL && file.guarded && (!busy(view) || viewDisarmed && file.node == A); viewCurrent = 1
}

#define mayLock (alive && link == UP && !watchdog && !hasLock && busy(view) && view != FENCE)
inline lrmLocks() { watchdog = 1; lrmReads() }

#define mayWork (alive && watchdog && job == NONE && (keepsWatchdog(view) || view == STOPPED))
inline beginJob() { job = (view == STOPPED -> STOPPING : view); jobCurrent = viewCurrent }

inline endJob(how) { result = (jobCurrent -> how : result); job = NONE; jobCurrent = 0 }

/* The code acknowledges a stopped guest in a state that keeps the watchdog only during a shutdown of its node. */
inline lrmWrites() {
  lrmVouch = !PERL && viewCurrent &&
    ((keepsWatchdog(view) || view == ARRIVING) && (watchdog || NO_WATCHDOG_FIRST) ||
     (view == STOPPED || view == ERROR || keepsWatchdog(view)) && (!runsA && job == NONE || NO_FOUND_STOPPED));
  lrmLists = !PERL && arrives(file) && (view == ARRIVING || runsA); /* the list matters only during an arrival */
  lrmResult = result; oldBoot = 0
}

#define mayClose (alive && watchdog && job == NONE && (!viewGuarded || !runsA || NO_GUARDED_DOOR) && \
  (view != ARRIVING || !lrmVouch || viewDisarmed || NO_EXPECTED))

#define maySilence (!PERL && alive && watchdog && (view != ARRIVING || !lrmVouch || NO_QUIET_ARRIVAL))

inline lrmEnds() { alive = 0; view = NONE; viewDisarmed = 0; viewGuarded = 0; viewCurrent = 0; result = NONE }

/* ---- Node B. It goes on with a migration until the master has its lock. */

#define maySend (file.node == B && mem.node == B && !unwritten && (moves(mem.state) || mem.state == FENCE) && \
  link == UP && noOldStart && !stray && (!oldBoot || NO_SAME_BOOT))

active proctype cluster() {
end:
  do
  /* Faults */
  :: d_step { link == UP -> step("A is cut off"); link = CUT; seen = 0 }
  :: d_step { link == CUT -> step("A is back"); link = UP }
  :: d_step { link != OFF -> step("A goes off"); link = OFF; runsA = 0; watchdog = 0; job = NONE; jobCurrent = 0; seen = 0; lrmEnds();
       oldBoot = lrmVouch && arrives(file) }
  :: d_step { link == OFF && !(confirmed && unwritten) -> step("A boots"); link = UP; confirmed = confirmed && NO_EXPIRY }
  :: d_step { alive -> step("the LRM is killed"); lrmEnds() }
  :: d_step { runsA -> step("the guest crashes"); runsA = 0 }
  :: d_step { step("another master takes over"); newMaster() }

  /* The administrator and fence devices */
  :: d_step { link == OFF -> step("a device or a person confirms that A is off"); confirmed = 1 }
  :: d_step { leftAlone && config == A && link == UP && (!fenced(file.state) || seen == 2) -> step("the guest is started by hand"); runsA = 1 }
  :: d_step { leftAlone && (file.state != NONE || mem.state == NONE) && config == B && !stray && link == UP && (!fenced(file.state) || seen == 2) ->
       step("the guest is migrated to A by hand"); config = A; runsA = runsB; runsB = 0 }

  /* The LRM of A and its workers */
  :: d_step { !alive && !watchdog && link != OFF -> step("the LRM starts"); alive = 1 }
  :: d_step { alive && link == UP -> step("the LRM reads"); lrmReads() }
  :: d_step { alive && link == UP -> step("the LRM writes"); lrmWrites() }
  :: d_step { alive && link == UP && view == ARRIVING -> step("the LRM withdraws its answer"); lrmVouch = 0 }
  :: d_step { mayLock -> step("the LRM takes its lock"); lrmLocks() }
  :: d_step { mayWork -> step("a worker begins"); beginJob() }
  :: d_step { job != NONE -> step("the worker fails"); endJob(FAILED) }
  :: d_step { job == STARTED && config == A -> step("the worker starts the guest"); assert(!runsB); runsA = 1; endJob(OK) }
  :: d_step { job == STOPPING -> step("the worker stops the guest"); runsA = 0; endJob(OK) }
  :: d_step { moves(job) && config == A && link == UP ->
       step("the worker moves the guest to B"); config = B; runsB = runsA && job == MIGRATE; runsA = 0; endJob(OK) }
  :: d_step { mayClose && !busy(view) ->
       step("the LRM closes its watchdog: idle, in maintenance, or to restart"); watchdog = 0 }
  :: d_step { mayClose && viewDisarmed && !fenced(view) ->
       step("the LRM closes its watchdog to disarm"); watchdog = 0 }
  :: d_step { mayClose && !runsA -> step("the LRM ends for a shutdown"); watchdog = 0; lrmEnds() }

  /* on-isolation: stop. Instead of a reset, the LRM kills the guest and its worker, and starts over. */
  :: d_step { maySilence -> step("the LRM stops the guest in place of a reset, and closes its watchdog");
       runsA = runsA && NO_QUIET_GUEST; job = (NO_QUIET_WORKER -> job : NONE); jobCurrent = 0;
       lrmEnds(); alive = 1; watchdog = 0 }

  /* Node B */
  :: d_step { file.node == B && file.state == STARTED && config == B -> step("B starts the guest"); assert(!runsA); runsB = 1 }
  :: d_step { maySend -> step("B moves the guest to A, or finds it there"); movedByB = 1;
       if :: config == B -> config = A; runsA = runsB && file.state != RELOCATE; runsB = 0 :: else fi }
  :: d_step { maySend && arrives(file) && runsB && listed ->
       step("B hands the guest to A, and dies before the move of the configuration gets out"); runsA = 1; runsB = 0; movedByB = 0 }

  /* The master. It may be held up, fail to write, or be replaced between any two steps. */
  :: d_step { step("the master reads"); masterReads() }
  :: d_step { step("the master notes the answer"); updateGuards() }
  :: d_step { step("the master writes"); masterWrites() }
  :: d_step { mem.disarm == ARMED && mem.state == NONE && file.state == NONE -> step("the master adds the service"); arrive(config, NO_ADD) }
  :: d_step { mem.disarm == ARMED && mem.state != NONE && !stray -> step("the master removes the service"); move(NONE); mem.guarded = 0; mem.node = A }
  :: d_step { mem.disarm == ARMED && mem.state == STARTED && mem.node == A -> step("the master orders a stop"); move(STOPPING) }
  :: d_step { mem.disarm == ARMED && mem.state == STOPPED -> step("the master orders a start"); move(STARTED) }
  :: d_step { mem.disarm == ARMED && (mem.state == STARTED || mem.state == STOPPED) -> step("the master orders a migration"); move(MIGRATE) }
  :: d_step { mem.disarm == ARMED && (mem.state == STARTED || mem.state == STOPPED) && (config == mem.node || NO_RELOCATION) ->
       step("the master orders a relocation"); move(RELOCATE) }
  :: d_step { mem.disarm == ARMED && mem.state == FENCE && mem.node == A -> step("A died in maintenance, and the master still orders a move"); move(MIGRATE) }
  :: d_step { mem.disarm == ARMED && mem.state == STOPPING && readResult == OK -> step("the master sees the guest stopped"); move(STOPPED) }
  :: d_step { mem.disarm == ARMED && (mem.state == STARTED || mem.state == STOPPING) && readResult == FAILED ->
       step("the master enters state error"); move(ERROR) }
  :: d_step { mem.state == ERROR -> step("the master finds the guest listed"); mem.guarded = 0 }
  :: d_step { mem.disarm == ARMED && mem.state == ERROR -> step("the master ends state error"); move(STOPPED) }
  :: d_step { mem.disarm == ARMED && mem.state == ERROR -> step("the master tries the service again"); move(STARTED) }
  :: d_step { moves(mem.state) && (mem.node == B && !stray || readResult == FAILED) -> step("the master sees the move fail"); move(STARTED) }
  :: d_step { moves(mem.state) && mem.node == A && readResult == OK -> step("the master sees the guest on B"); arrive(B, 0) }
  :: d_step { mem.state == MIGRATE && mem.node == B && config == A ->
       step("the master sees the migration end, or B offline and the configuration on A"); migrated() }
  :: d_step { mem.state == RELOCATE && mem.node == B && movedByB && !unwritten -> step("the master sees the relocation end"); arrive(A, 1) }
  :: d_step { stepped && mem.state != NONE && mem.state != FENCE && config != mem.node ->
       step("the master finds the guest elsewhere"); arrive(config, NO_ELSEWHERE) }
  :: d_step { mem.node == A && mem.disarm != DISARM_IGNORE &&
       (mem.state == STARTED || mem.state == STOPPING || mem.state == STOPPED) -> step("the master freezes"); move(FREEZE) }
  :: d_step { mem.disarm == ARMED && mem.state == FREEZE -> step("the master thaws"); move(STARTED) }
  :: d_step { mem.disarm == ARMED && file.disarm == ARMED -> step("the master disarms, to freeze"); mem.disarm = DISARM_FREEZE; dropGuards() }
  :: d_step { mem.disarm == ARMED && file.disarm == ARMED -> step("the master disarms, to ignore"); mem.disarm = DISARM_IGNORE; dropGuards() }
  :: d_step { mem.disarm != ARMED -> step("the master arms"); dropGuards(); mem.disarm = ARMED;
       if :: !NO_NEW_UID -> newUID() :: else fi;
       if :: mem.state != NONE && !fenced(mem.state) && mem.node != config -> arrive(config, 0) :: else fi }
  :: d_step { mayFence -> step("the master begins to fence"); fence() }
  :: d_step { mem.state == FENCE && (mem.node == A && link == UP || mem.node == B && !stray) -> step("the master withdraws the fencing"); move(STARTED) }
  :: d_step { mem.state == FENCE && mem.node == A && !unwritten && announced == 0 && link == UP && watchdog && view == FENCE && viewCurrent ->
       step("A is back in state fence, and announces its reset"); announced = 1 }
  :: d_step { announced == 1 && (!watchdog || alive && view != FENCE) -> /* an LRM that has read the withdrawal updates its watchdog again */
       step("the time of the announced reset passes"); announced = 2 }
  :: d_step { mayTakeLock -> step("the master gets the lock of A"); takeLock() }
  :: d_step { mayRecover -> step("the master recovers the guest to B"); recover() }
  :: d_step { mem.state == RECOVERY && mem.node == A && link == UP -> step("the master leaves the guest on A"); move(STARTED) }
  :: d_step { stepped && mem.state != NONE && mem.node == B && config == B && !unwritten && noOldStart && (!arrives(mem) || unlisted) ->
       step("B dies, and the master recovers the guest to A"); runsB = 0; config = A; arrive(A, 1) }
  :: d_step { mem.state == MIGRATE && mem.node == B && !unwritten -> step("the master begins to fence B, and keeps the order"); mem.state = FENCE }
  :: d_step { mem.state == FENCE && mem.node == B && !unwritten -> step("B is dead, and the master gets its lock"); runsB = 0; mem.state = RECOVERY }
  :: d_step { mem.state == RECOVERY && mem.node == B && noOldStart && (listed || config == A) ->
       step("the master gives the guest to its target A"); runsB = 0; config = A; migrated() }
  :: d_step { unlisted && config == B -> step("the master recovers the guest to a third node"); assert(!runsA); arrive(B, 0) }

  /* PROGRESS. Each check runs a fixed sequence of the daemons' steps above. From every state that meets
   * its precondition, that sequence must reach the asserted goal. */
  :: d_step { link == OFF && file.disarm == ARMED && file.node == A && file.guarded && (keepsWatchdog(file.state) || fenced(file.state) || file.state == ERROR) ->
       step("A stays dead, and a new master does its rounds");
       newMaster(); masterReads(); updateGuards();
       if :: mem.state == ERROR -> move(STARTED) :: else fi;
       recoverAlone() }
  :: d_step { link == OFF && file.disarm == ARMED && arrives(file) && config == A && lrmVouch ->
       step("A stays dead with the guest that it has answered for, and a new master does its rounds");
       newMaster(); masterReads(); migrated(); recoverAlone() }
  :: d_step { link == UP && alive && job == NONE && !unwritten && mem.disarm == ARMED && mem.node == A && mem.state == STARTED && config == A ->
       step("nothing fails for a round of each daemon");
       masterWrites(); lrmReads();
       if :: mayLock -> lrmLocks() :: else fi;
       if :: PERL -> beginJob(); runsA = 1; endJob(OK) :: else fi;
       lrmWrites(); masterReads(); updateGuards();
       assert(mem.guarded) /* a guest on a working node becomes protected */ }
  od
}
