/* A Spin model of the reassignment of internal/safety/reassign.go. README.md maps each step to the code.
 *
 * The model has one guest on node A, which stays a member. The master is on another node. There is no lock and no
 * watchdog: the LRM may be able to start the guest at any moment. The model ends when the configuration is taken.
 * Steps are atomic, and any enabled step may come next.
 *
 * model_test.go defines every NO_<CLAUSE> as 0 or 1. */

mtype = { NONE, STARTED, REASSIGN };

#define LAST_UID 5

typedef Files {
  mtype state = STARTED; byte uid = 1; bit disarmed; /* manager_status */
  byte yielded                                       /* lrm_status of A; 0: no command */
};
Files file, replica;
bit hasReplica, rolledBack;

mtype state = STARTED; byte uid = 1; bit disarmed;   /* in the memory of the master */
byte issued = 1;                                     /* the last UID */
bit inherited;                                       /* the command is that of an earlier master */
byte readYield;                                      /* as the master read it last */

mtype view = NONE; byte viewUID;                     /* what the LRM read last, however long ago */
bit worker;                                          /* it outlives the LRM */
bit task;                                            /* a start task, which outlives its worker */
bit runs, writes;                                    /* the guest, and what it has left in the kernel */
bit taken;

/* A counterexample prints the names of its steps. */
#define step(name) printf(name); printf("\n")

inline copy(from, to) { to.state = from.state; to.uid = from.uid; to.disarmed = from.disarmed; to.yielded = from.yielded }
inline order(to) { issued++; uid = issued; state = to; inherited = 0 }
inline masterWrites() { file.state = state; file.uid = uid; file.disarmed = disarmed }
inline newMaster() { state = file.state; uid = file.uid; disarmed = file.disarmed; inherited = 1; readYield = 0 }

#define nothingLeft ((!runs || NO_YIELD_STOPPED) && (!worker || NO_YIELD_IDLE) && (!task || NO_YIELD_TASK) && (!writes || NO_YIELD_WRITES))
inline lrmWrites() { file.yielded = (view == REASSIGN && nothingLeft -> viewUID : 0) }
inline lrmReads() { view = file.state; viewUID = file.uid }

#define answered (readYield == uid || readYield != 0 && NO_YIELD_UID || NO_YIELD)
#define mayTake  (state == REASSIGN && answered && (!inherited || NO_OWN_COMMAND) && (!disarmed || NO_YIELD_ARMED))

active proctype cluster() provided (!taken) {
end:
  do
  /* Faults */
  :: d_step { view != NONE -> step("the LRM crashes"); view = NONE; viewUID = 0 }
  :: d_step { worker -> step("the worker ends, or is killed"); worker = 0 }
  :: d_step { runs -> step("the guest crashes, with writes that hang"); runs = 0; writes = 1 }
  :: d_step { step("another master takes over"); newMaster() }
  :: d_step { !hasReplica -> step("a node leaves with a copy of the files"); copy(file, replica); hasReplica = 1 }
  :: d_step { hasReplica && !rolledBack && !replica.disarmed && !disarmed ->
       step("that copy wins a join"); copy(replica, file); rolledBack = 1; readYield = 0; view = NONE; viewUID = 0 }

  /* Node A */
  :: d_step { step("the LRM reads"); lrmReads() }
  :: d_step { view != NONE -> step("the LRM writes"); lrmWrites() }
  :: d_step { view == STARTED && !worker -> step("a worker begins"); worker = 1 }
  :: d_step { worker && writes -> step("the worker verifies the stop"); writes = 0 }
  :: d_step { worker && !writes && !runs && !task -> step("the worker begins a start task"); task = 1 }
  :: d_step { task -> step("the task starts the guest"); task = 0; runs = 1 }
  :: d_step { task -> step("the task fails"); task = 0 }
  :: d_step { file.disarmed && !runs -> step("the guest is started by hand"); runs = 1 }

  /* The master. It may be held up, fail to write, or be replaced between any two steps. */
  :: d_step { step("the master reads"); readYield = file.yielded }
  :: d_step { step("the master writes"); masterWrites() }
  :: d_step { issued < LAST_UID && !disarmed -> step("the master orders a reassignment"); order(REASSIGN) }
  :: d_step { issued < LAST_UID && state == REASSIGN -> step("the master gives it up"); order(STARTED) }
  :: d_step { !disarmed -> step("the master disarms"); disarmed = 1 }
  :: d_step { mayTake -> step("the master takes the configuration");
       assert(!runs && !writes && !task && !worker && view != STARTED); /* SAFETY: nothing of the guest is left, and nothing starts it */
       taken = 1 }

  /* PROGRESS. A stopped guest leaves even if each LRM dies right after its first status. */
  :: d_step { issued < LAST_UID && !disarmed && !runs && !writes && !task && !worker -> step("nothing fails for one status of each daemon");
       order(REASSIGN); masterWrites(); lrmReads(); lrmWrites(); view = NONE; readYield = file.yielded;
       assert(mayTake); taken = 1 }
  od
}
