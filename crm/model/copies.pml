/* A Spin model of the cluster files with a replica on each node, and of the rules that make stale
 * replicas safe: the sync barrier, the watchdog disarm check and the guest lists. README.md maps each
 * step to the code.
 *
 * The model has one guest, and either two nodes with a QDevice or three nodes. Every fault can happen
 * to every node. Node C receives the guest only by a recovery, and neither freezes nor migrates it.
 * Steps are atomic, and any enabled step may come next.
 *
 * model_test.go defines THREE, PROGRESS, ALONE (the option start-alone) and every NO_<CLAUSE> as 0 or 1. */

#if THREE
#define N 3
#define each(do) do(0); do(1); do(2)
#else
#define N 2
#define each(do) do(0); do(1)
#endif
#define when(condition, do) if :: condition -> do :: else fi

/* A set of nodes is a bit mask. */
#define ALL             ((1 << N) - 1)
#define only(n)         (1 << (n))
#define in(set, n)      (((set) >> (n)) & 1)
#define several(set)    (set & (set - 1))
#define add(set, n)     set = set | only(n)
#define drop(set, n)    set = set & ~only(n)
#define put(set, n, is) set = set & ~only(n) | (is) << (n)

mtype = { STARTED, FREEZE, MIGRATE, RECOVERY };

typedef Files {
  mtype state = STARTED; byte node; bit guarded = 1; /* manager_status */
  bit foreign;     /* the master that has frozen the service is on another node */
  byte config;     /* the node that has the guest's configuration */
  byte own, other; /* the LRMs that list the guest: as their own, and in any other role */
  byte left;       /* the LRMs that have their peer in Left; always empty with three nodes */
  byte contested;  /* the LRMs whose Left is contested */
  byte ended       /* the LRMs that have announced their exit; used only with NO_SILENCE */
};
Files f[N];

byte online = ALL; /* the nodes with quorum and a running pmxcfs; only these read and write */
byte group = ALL;  /* the online nodes that receive each other's writes; other writes stay local */
byte mute = N;     /* a node that cannot send and has not noticed yet; the others are blocked */
bit lockLost;      /* the mute node has acted as master, so the others wait for its lock */
byte current = ALL, listed = ALL; /* the nodes with a verified replica, and with all guest lists */
byte runs = 1, closed;            /* where the guest runs, and where it does so with the watchdog closed */
byte informed;                    /* the nodes that have the report of that closed watchdog on their disk */
bit overruled;                    /* the last survivor was confirmed off, and has not heard from the other node since */
byte brief;                       /* the nodes that have lost quorum with a current replica, and not for long */
byte majority = 3 - 3 * THREE;    /* the nodes that their peer has answered in this period of quorum */
byte relied = 1 - THREE;          /* the nodes whose watchdog was needed since their peer last had their files */
byte source = N;                  /* the source of a live migration, whose target has an empty QEMU */

#define C       2
#define STOP    9 /* assigning STOP to mute disables all further steps */
#define me      _pid
#define next    ((me + 1) % N)
#define my      f[me]
#define peer(n) (1 - (n))

/* A counterexample prints the names of its steps. */
#define step(name)     printf("%c ", 'A' + me); printf(name); printf("\n")
#define step2(name, n) printf("%c ", 'A' + me); printf(name); printf(" %c\n", 'A' + n)

/* ---- pmxcfs and the power */

#define up          in(online, me)
#define alone       (online == only(me))
#define shares(n)   (n == me || in(group, me) && in(group, n))
#define settled     (up && (alone || group == online))
#define receives(n) (source != N && n == peer(source))
#define off(n)      (!in(online | runs, n) && !receives(n)) /* includes a node without quorum since its boot */

#define copy(from, to) f[to].state = f[from].state; f[to].node = f[from].node; f[to].guarded = f[from].guarded; \
  f[to].foreign = f[from].foreign; f[to].config = f[from].config; f[to].own = f[from].own; \
  f[to].other = f[from].other; f[to].left = f[from].left; f[to].contested = f[from].contested; f[to].ended = f[from].ended

/* Clear guest lists that will be rewritten before they are read again, to reduce the state space. */
#define forget(n) when(!in(listed, n) && !(NO_PROOF || NO_LISTED || NO_ABSENT || NO_SILENCE), f[n].own = 0; f[n].other = 0)

/* A node passes the sync barrier at the earliest possible moment: when it shares its files with
 * another node that does not have it in Left. */
#define hears(n)  when(in(group, n) && (NO_SHUN || !(my.left & ~only(n))), add(current, n); drop(brief, n); when(!THREE, add(majority, n)))
#define sendTo(n) when(shares(n), copy(me, n); hears(n)); forget(n)
inline send() { each(sendTo) }

#define opens(n) drop(closed, n); when(!closed, informed = 0)
#define ends(n) drop(runs, n); opens(n); when(source == n || receives(n), source = N)
#define provesAgain() when(my.state == RECOVERY && !NO_NEW_PROOF, my.state = STARTED) /* a new master fences again */
inline part() { drop(group, me); group = (several(group) -> group : 0) }
inline comes() { add(online, me); listed = 0; lockLost = 0; each(forget) }
inline leaves() {
  part(); mute = N; drop(online, me); drop(current, me); drop(listed, me); drop(majority, me); forget(me); provesAgain();
  when(NO_DISK && !in(closed, me), drop(informed, me));
  when(THREE && !several(online) && !NO_MINORITY, current = 0; listed = 0; lockLost = 0; each(forget))
}

/* Either replica may win a join. Guest reports are stored outside the files, so they survive the join,
 * and the nodes of a group relay them to each other. */
#define unguarded(copy, n) (f[copy].node == n && f[copy].config == n && !f[copy].guarded)
#define covers(copy)       (closed == only(f[copy].node) && unguarded(copy, f[copy].node))
#define mayJoin (up && in(online, next) && mute == N && !in(group, me) && (group == 0 || in(group, next)))
#define passOn() when(group & (NO_RELAY -> closed : informed), informed = informed | group)
inline join() { add(group, me); add(group, next); passOn(); provesAgain(); send() }

/* A guest report claims the guest unless the files already show it as unprotected on that node. */
#define claimed (closed && !in(closed, me) && in(informed, me) && !covers(me) && !NO_REPORT)

/* This is the only effect of time in the model: a node that has been offline for long enough has been
 * reset, provided that its watchdog was open. */
#define dies(n) when(!off(n) && !in(online | closed, n), printf("%c is reset by its watchdog\n", 'A' + n); ends(n); drop(brief, n))

/* ---- The LRM */

#define moves      (my.state == MIGRATE)
#define expects(n) (moves && n == peer(my.node))
#define owns(n)    (in(runs, n) && my.config == n)
#define publish(n) drop(my.ended, n); when(!alone, drop(my.left, n); drop(my.contested, n)); when(!NO_LISTS, put(my.own, n, owns(n)); \
  put(my.other, n, !owns(n) && (in(runs, n) || expects(n) || receives(n) && !NO_EMPTY)))

#define answers(n) when(in(online & ~my.ended, n), publish(n))
inline callRoll() { each(answers); listed = online; send() }

#define waitFor(n) if :: in(online & ~closed, n) -> publish(n) :: else -> drop(my.own, n); drop(my.other, n); dies(n) fi
inline timePasses() { each(waitFor); listed = online; lockLost = 0; send() }

inline records() { when(!in(my.left, me) && !NO_CONTEST, add(my.contested, me)); add(my.left, me); drop(brief, me) }

#define mayConfirm (!THREE && alone && in(~current | my.contested, me) && off(next) && !NO_CONFIRM)
/* Left survives a reboot, so after a confirmation each node may have the other in Left. With start-alone it needs none. */
inline confirm() { add(current, me); add(listed, me); brief = 0; drop(my.contested, me); when(ALONE || in(f[next].left | my.left, next), overruled = 1) }
/* An assumption that the code does not enforce: after such a confirmation, neither node continues
 * alone while the other runs the guest without a watchdog. */
#define keptApart (!overruled || !(closed & ~only(me)) || NO_BOOT)

#define acts     (up && (in(current, me) || NO_PROOF))
#define knows    (acts && (in(listed, me) || NO_PROOF || NO_LISTED))
#define held     ((my.other | my.own & online) & ~only(me) || claimed)
#define mayStart (knows && my.state == STARTED && my.node == me && my.config == me && !in(runs, me) && !receives(me) && !held)
inline start() { assert(runs == 0); /* SAFETY: the guest never runs twice */ add(runs, me) }

#define hasStray (knows && settled && in(runs, me) && my.config != me && !(moves && my.node == me || expects(me)))
inline settle() {
  callRoll();
  if
  :: in(my.own & online, my.config) -> when(!NO_STOP, ends(me))
  :: else -> when(!held && !in(my.own, my.config) && !NO_RECLAIM, my.config = me; send())
  fi
}

#define allows (my.state == FREEZE && unguarded(me, me))
#define spread (in(group, me) || my.foreign && (unguarded(next, me) || unguarded((me + N - 1) % N, me)) || \
  in(my.left & ~my.contested, me) && alone)
/* A node is held until its record is settled. That includes the wait after a boot, when it is not current yet. */
#define isHeld (in(relied, me) && !(in(my.left & ~my.contested & current, me)))
/* An assumption that the code does not enforce: a person starts no guest that was outside HA when its node left, and that
 * the peer has taken over since. */
#define stayedMine (in(relied, me) || f[next].config == me || NO_STALE_START)
inline startByHand() { start(); when(!isHeld || NO_HOLD, add(closed, me); add(informed, me)) }
/* An assumption that the code does not enforce: with three nodes, at least one other node receives the
 * guest report. */
#define delivers (!THREE || in(group, me) || NO_DELIVERY)

/* ---- The master. It may run on any node that is current, and uses that node's replica. */

#define rules (acts && (!lockLost || mute == me))
#define order(to, at, guard) my.guarded = guard; my.state = to; my.node = at; my.foreign = (to == FREEZE && my.node != me); \
  when(!THREE && to != FREEZE, add(relied, my.node)); lockLost = (mute == me); send()

#define mayResume (rules && (my.state == FREEZE || moves && source != my.node || my.state == STARTED && my.config != my.node))
inline resume() { order(STARTED, my.config, my.guarded && my.config == my.node) }

#define mayFence (rules && my.state != RECOVERY && !in(online, my.node))
inline fence() { dies(my.node); order(RECOVERY, my.node, 1) }

#define mayRecover(to) (rules && my.state == RECOVERY && in(online, to))
#define recover(to) if :: my.config != my.node -> order(STARTED, my.config, 0) :: else -> my.config = to; order(STARTED, to, 1) fi

inline round() { when(mayResume, resume()); when(mayFence && off(my.node), fence()); when(mayRecover(me), recover(me)) }

active [N] proctype host() provided (mute == N || mute == me) {
end:
  do
  /* Faults. A node that is online alone has the vote of the QDevice, or of a corosync whose pmxcfs is stopped. */
  :: d_step { !off(me) -> step("loses power"); leaves(); ends(me); drop(brief, me) }
  :: d_step { up -> step("is cut off, or its pmxcfs stops"); when(!THREE && in(current, me), add(brief, me)); leaves() }
  :: d_step { off(me) -> step("boots, and has quorum"); comes() }
  :: d_step { !up && !off(me) -> step("has quorum again"); comes() }
  :: d_step { in(group, me) && settled -> step("can no longer send"); part(); mute = me }
  :: d_step { mayJoin -> step2("joins, and its files replace those of", next); join() }
  :: d_step { mayJoin -> step2("joins, and gets the files of", next); copy(next, me); join() }
  :: d_step { in(runs, me) -> step("loses the guest in a crash"); ends(me) }

  /* The sync barrier */
  :: d_step { !THREE && alone && !in(current, me) && ((ALONE || in(my.left, me)) && keptApart || NO_LEFT) ->
       step2("goes on without", next); when(NO_ABSENT || NO_LISTED, dies(next)); add(current, me) }
  :: d_step { !THREE && in(group, me) -> step2("writes its question, which ends the record of", next);
       drop(my.left, next); drop(my.contested, next);
       when(!my.left, overruled = 0); send() }
  :: d_step { mayConfirm -> step2("goes on, as a person confirms the death of", next); confirm() }
  :: d_step { !THREE && in(current, me) && (alone || mute == me && NO_CALM) -> step2("records in Left:", next); records() }
  :: d_step { alone && in(brief, me) -> step2("is back after a short loss of quorum, and records in Left:", next); records() }
  :: d_step { alone && in(current & my.contested, me) && (in(majority, me) || NO_MAJORITY) && (!ALONE || NO_ALONE) ->
       step("keeps its quorum for the self-fencing timeout, which settles its record"); drop(my.contested, me); when(!NO_SHORT, brief = 0) }
  :: d_step { acts && settled && (online == ALL || NO_ABSENT) -> step("has the answers that it waits for"); callRoll() }
  :: d_step { acts && settled -> step("lets the time to die pass"); timePasses() }

  /* The LRM */
  :: d_step { up -> step("writes its status"); publish(me); send() }
  :: d_step { up && NO_SILENCE -> step("announces the end of its LRM"); add(my.ended, me); send() }
  :: d_step { mayStart -> step("starts the guest"); start() }
  :: d_step { up && in(runs & ~closed, me) && source != me && allows && (spread && delivers || NO_DOOR) ->
       step("closes its watchdog"); add(closed, me); add(informed, me); passOn() }
  :: d_step { !THREE && in(relied & group & ~runs, me) && allows -> step("has no more need of its watchdog, and its peer knows"); drop(relied, me) }
  :: d_step { !THREE && alone && allows && runs == 0 && source == N && stayedMine -> step("gets the guest started by a person"); startByHand() }
  :: d_step { settled && in(closed, me) && my.node == me ->
       step("opens its watchdog, and withdraws its report"); when(!NO_LIST_FIRST, publish(me); send()); opens(me) }
  :: d_step { acts && moves && my.node == me && owns(me) && !in(closed, me) && source == N && shares(peer(me)) ->
       step2("begins to migrate the guest to", peer(me)); source = me; publish(peer(me)); send() }
  :: d_step { up && source == me && my.config == me ->
       step2("moves the configuration, and the guest runs on", peer(me)); my.config = peer(me); send(); add(runs, peer(me)); ends(me) }
  :: d_step { source == me -> step("gives up the migration"); source = N }
  :: d_step { hasStray -> step("settles its stray"); settle() }

  /* The master */
  :: d_step { rules && my.state == STARTED && !my.guarded && shares(my.node) && !in(closed, my.node) ->
       step2("as master notes the guard of", my.node); order(STARTED, my.node, 1) }
  :: d_step { rules && my.state == STARTED && my.node != C -> step("as master freezes the service"); order(FREEZE, my.node, 0) }
  :: d_step { rules && my.state == STARTED && my.node != C && in(online, peer(my.node)) ->
       step("as master orders a migration"); order(MIGRATE, my.node, my.guarded) }
  :: d_step { mayResume -> step2("as master orders a start where the configuration is: on", my.config); resume() }
  :: d_step { mayFence && my.guarded && !(claimed && in(closed, my.node)) && settled && !(THREE && alone) -> step2("as master fences", my.node); fence() }
  :: d_step { mayFence && off(my.node) -> step2("as master has a person confirm the death of", my.node); fence() }
  :: d_step { mayRecover(me) -> step2("as master recovers the guest to", me); recover(me) }
  :: d_step { mayRecover(next) -> step2("as master recovers the guest to", next); recover(next) }

  /* PROGRESS. Each check runs a fixed sequence of the steps above. From every state that meets its
   * precondition, that sequence must reach the asserted goal. */
  :: d_step { PROGRESS && settled && !(THREE && alone) && source == N && (runs -> in(runs, me) : my.config == me || !in(online, my.config)) ->
       step("does its rounds, and a person confirms the death of any absent node");
       when(mayConfirm, confirm());
       if :: online == ALL -> callRoll() :: else -> timePasses() fi;
       when(mayResume, resume()); when(hasStray, settle()); round(); round(); callRoll(); when(mayStart, start());
       assert(owns(me)); /* the guest runs, once and with its configuration */ mute = STOP }
  :: d_step { PROGRESS && group == ALL && my.state == STARTED && source == N && owns(next) ->
       step("gets a second copy of the guest from a person, and does its round");
       add(runs, me); callRoll(); when(hasStray, settle());
       assert(runs == only(next)); /* the copy without the configuration is stopped */ mute = STOP }
  od
}
