/* A Spin model of the rule for absent nodes. README.md maps each step to the code.
 *
 * The cluster has three nodes. A and B keep records of the third, X, and draw conclusions from them.
 * copies.pml takes those conclusions for granted, and shows what follows from them for the files.
 * A node may boot without its LRM or the seal, and any save may fail. Any enabled step may come next.
 *
 * model_test.go defines every NO_<CLAUSE> as 0 or 1. */

#define A 0
#define B 1
#define X 2
#define each(do) do(A); do(B)
#define when(condition, do) if :: condition -> do :: else fi

/* A set of nodes is a bit mask. */
#define only(n)      (1 << (n))
#define in(set, n)   (((set) >> (n)) & 1)
#define several(set) ((set) & ((set) - 1))

mtype = { OFF, VOTING, WATCHING }; /* a VOTING node has corosync, and a WATCHING one an LRM too */
mtype = { NOTHING, KNOWN, DOWN };  /* an entry of the record */
mtype = { RECENT, OLD, SEALED };   /* a handover; an OLD one is from an earlier boot, or past MaxGap */

typedef Node {
  mtype state = WATCHING;
  /* In the memory of the LRM */
  mtype entry = KNOWN;
  bit version;     /* of the guest report of X */
  bit quorate = 1;
  bit interrupted; /* the entry is quorate again if the quorum returns without X */
  /* What the others see of it */
  bit awaited;     /* it has lost its quorum, and cannot have been fenced yet */
  bit leftWithX;   /* X has kept its quorum since then, so no node has had to wait for this one */
  /* On the local disk */
  mtype saved = NOTHING;
  bit savedVersion;
  mtype handover = OLD;
  bit sameRing     /* corosync has not run since the seal */
};
Node n[2];

byte quorum = 7; /* the members of the partition that has quorum by corosync.conf, if any */
bit runs = 1;    /* X runs a guest under its watchdog */
bit started;     /* the second LRM of X has started a guest; the first one issued report 0 */
bit issued;      /* the version of its latest report */
bit leaving;     /* X shuts down, so it gets no guest before it has left */
byte answered;   /* the members that X no longer waits for since the last join */

#define me       _pid
#define my       n[me]
#define other    n[1 - me]
#define withX(m) (in(quorum, m) && in(quorum, X))
#define step(name) printf("%c ", 'A' + me); printf(name); printf("\n")

byte before; /* the quorum before a change; 0 between the steps */

#define hasToJoin     (!in(before, X) || leaving || NO_FAREWELL)
#define resumed(m)    n[m].interrupted = 0; n[m].awaited = 0; n[m].leftWithX = 0
#define losesQuorum(m) when(in(before, m) && !in(quorum, m) && n[m].state == WATCHING, \
  n[m].awaited = 1; n[m].leftWithX = in(before, X); n[m].interrupted = n[m].quorate && hasToJoin)
#define regains(m)    when(in(quorum, m), when(n[m].interrupted && !in(quorum, X), n[m].quorate = 1); resumed(m))
#define notices(m)    when(!in(quorum, m) && !NO_QUORATE, n[m].quorate = 0); when(!in(quorum, X), n[m].leftWithX = 0)
inline form(members) {
  before = quorum; quorum = (several(members) -> members : 0); answered = 0;
  each(losesQuorum); each(regains); each(notices); before = 0
}

#define forgets(m) n[m].entry = NOTHING; n[m].version = 0; n[m].quorate = 0; resumed(m)
#define unlinks(m) n[m].saved = NOTHING; n[m].savedVersion = 0; n[m].handover = OLD; n[m].sameRing = 0
#define ages(m)    when(n[m].handover == RECENT, n[m].handover = OLD)
inline goesOff() { my.state = OFF; forgets(me); form(quorum & ~only(me)) }
inline votes() { my.state = VOTING; my.sameRing = 0 }
inline recordsDown() { my.entry = DOWN; my.quorate = 1 }

/* ---- The conclusions, from the own entry and the answer of the other node */

#define asks          (quorum == 3 && my.state == WATCHING)
#define covers(a, b)  (a && (my.quorate || NO_INTERSECTION) || b && other.quorate || a && b)
#define latest        (my.version || other.version && !NO_VERSION)
#define stayedDown    covers(my.entry == DOWN, other.entry == DOWN)
/* A rollback can always bring back the status in which the first LRM has ended. */
#define stayedEnded   (covers(my.entry != NOTHING, other.entry != NOTHING) && !latest)

active [2] proctype member() {
end:
  do
  :: d_step { my.state != OFF -> step("loses power, or shuts down without a seal"); goesOff(); ages(me) }
  :: d_step { my.state == VOTING && my.handover == RECENT -> step("shuts down, and seals its record");
       goesOff(); my.handover = SEALED; my.sameRing = 1 }
  :: d_step { my.state == OFF -> step("boots without opening the seal"); votes() }
  :: d_step { my.state == OFF && my.handover == SEALED && (my.sameRing || NO_RING) -> step("boots, and opens the seal");
       my.handover = RECENT; votes() }
  :: d_step { my.state == VOTING -> step("starts its LRM"); my.state = WATCHING;
       when(my.handover == RECENT || NO_RECENT, my.entry = my.saved; my.version = my.savedVersion);
       when(!NO_UNLINK, unlinks(me)) }
  :: d_step { my.state == WATCHING -> step("stops its LRM, which saves its record"); my.state = VOTING;
       my.saved = my.entry; my.savedVersion = my.version; my.handover = RECENT; forgets(me) }
  :: d_step { my.state == WATCHING -> step("loses its LRM, or the save fails"); my.state = VOTING; forgets(me) }
  :: d_step { my.state == WATCHING && withX(me) -> step("answers X"); answered = answered | only(me);
       when(my.entry != DOWN || !NO_FORGET, my.entry = KNOWN); my.version = issued; my.quorate = 1 }
  :: d_step { my.awaited -> step("stays without quorum for its self-fencing timeout"); my.awaited = 0; my.leftWithX = 0;
       when(!NO_BRIEF, my.interrupted = 0) }
  :: d_step { asks -> step("has quorum without X for the self-fencing timeout"); runs = 0; recordsDown() }
  :: d_step { my.state == WATCHING && !in(quorum, me) && NO_VOTES -> step("has quorum by 'pvecm expected' for that long"); recordsDown() }
  :: d_step { asks && stayedDown -> step("concludes that X is still down"); assert(!runs); my.version = latest; recordsDown() }
  :: d_step { asks && stayedEnded -> step("concludes that X has had no other LRM"); assert(!(started && runs)) }
  od
}

#define isOn(members) ((n[A].state != OFF || !in(members, A)) && (n[B].state != OFF || !in(members, B)))
#define joins(members, text) d_step { quorum != members && isOn(members) -> printf(text); printf("\n"); form(members) }

/* A member that has not answered for so long has no LRM, or one that hangs. */
#define timesOut(m) when(in(quorum & ~answered, m), ages(m); when(!NO_GAP, forgets(m)))

/* X needs no answer of an absent node that may be down. Without a join, a guest can also be migrated to X. */
#define mayIgnore(m) (!n[m].awaited || n[m].leftWithX || NO_AWAITED)
#define isSettled(m) (in(quorum, m) -> in(answered, m) || n[m].state == VOTING : mayIgnore(m))

active proctype world() {
end:
  do
  :: joins(7, "A, B and X have quorum")
  :: joins(3, "A and B have quorum")
  :: joins(5, "A and X have quorum")
  :: joins(6, "B and X have quorum")
  :: joins(0, "no nodes have quorum")
  :: d_step { in(quorum, X) && !leaving -> printf("X stops its guests for a shutdown\n"); runs = 0; leaving = 1 }
  :: d_step { leaving -> printf("X goes off\n"); form(quorum & ~only(X)); leaving = 0 }
  :: d_step { !issued && !leaving -> printf("X starts its second LRM, which issues a report\n"); issued = 1; answered = 0 }
  :: d_step { in(quorum, X) -> printf("X waits for the self-fencing timeout\n"); each(timesOut); answered = quorum & 3 }
  /* X may skip a member whose LRM has ended, but only if a quorum has answered. */
  :: d_step { in(quorum, X) && !leaving && (answered || NO_ANSWERS) && isSettled(A) && isSettled(B) ->
       printf("X starts a guest\n"); runs = 1; started = issued }
  :: d_step { runs -> printf("X loses power\n"); runs = 0; form(quorum & ~only(X)) }
  od
}
