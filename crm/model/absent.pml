/* A Spin model of the rule for absent nodes. README.md maps each step to the code.
 *
 * The cluster has three nodes. A and B keep records of the third, X, and draw conclusions from them.
 * copies.pml takes those conclusions for granted, and shows what follows from them for the files.
 * Time passes in ticks. Steps are atomic, and any enabled step may come next.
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

#define RESET 1                     /* without quorum, the watchdog resets X after so many ticks */
#define LAG   1                     /* an LRM notices a change of the members within so many */
#define WAIT  (RESET + LAG - NO_MARGIN)

mtype = { OFF, BOOTING, WATCHING, STOPPED }; /* a node votes unless it is OFF; only a WATCHING one has an LRM */
mtype = { NOTHING, WATCHED, DOWN };

typedef Node {
  mtype state = WATCHING;
  /* On the local disk */
  mtype record = NOTHING;
  byte version;  /* of the report of X to which the record refers */
  byte saved;    /* the version of X in the table of guest reports */
  bit peer = 1;  /* the other node has been a member at every look since this one last saw X */
  /* In the memory of the LRM */
  bit witness;   /* that was so when the last boot ended, and X has not been a member since */
  byte apart;    /* the ticks since X was seen to leave, or since the LRM started */
  byte parted;   /* the same for the other node, even if it has returned */
  bit saw = 1;   /* X was a member at the last look */
  bit late;      /* the members have changed since then */
  byte lag;      /* the ticks since that change */
  /* In pmxcfs */
  bit met = 1;   /* X has been a member since the last look */
  bit missed;    /* the other node has left since then */
  byte received  /* the version of X in the status store */
};
Node n[2];

byte quorum = 7; /* the members of the partition that has quorum, if any */
bit runs = 1;    /* X runs a guest under its watchdog */
byte issued;     /* the version of its latest report */
byte silent;     /* the ticks since it last had quorum */

#define me       _pid
#define my       n[me]
#define other(m) (1 - (m))
#define higher(a, b) (a > b -> a : b)
#define withX(m) (in(quorum, m) && in(quorum, X))
#define step(name) printf("%c ", 'A' + me); printf(name); printf("\n")

#define joined(set, m) (in(set, m) && in(set, other(m)))
#define changed(m) when(in(quorum | before, m) && quorum != before, n[m].late = 1); \
  when(joined(before, m) && !joined(quorum, m), n[m].missed = 1); \
  when(withX(m), n[m].met = 1; n[m].received = issued)
byte before; /* used only within form */
inline form(members) {
  before = quorum; quorum = (several(members) -> members : 0);
  when(in(quorum, X), silent = 0);
  each(changed); before = 0
}

/* ---- The record */

inline look() {
  when(in(quorum, me), my.saved = higher(my.saved, my.received));
  when(my.met && (my.saw || withX(me) || !NO_COUNTER), my.apart = 0; my.witness = 0);
  when(my.missed && !NO_PARTED, my.parted = 0);
  if
  :: withX(me) -> when(!NO_FORGET, my.record = NOTHING; my.version = 0)
  :: !withX(me) && (my.saw || NO_SAW) && my.record == NOTHING ->
     my.saved = higher(my.saved, my.received); my.record = WATCHED; my.version = my.saved
  :: else
  fi;
  my.peer = (my.peer && (my.saw || !my.met) || withX(me)) && (joined(quorum, me) || NO_PEERS); my.saw = withX(me); my.met = my.saw; my.missed = 0; my.late = 0; my.lag = 0
}
inline void() { my.record = NOTHING; my.version = 0; my.peer = 0 }
inline exits() { my.witness = 0; my.apart = 0; my.parted = 0; my.saw = 0; my.lag = 0 }

/* ---- The conclusions. The node that draws one needs both its own evidence and that of the other. */

#define latest            higher(n[A].saved, n[B].saved)
#define recorded(m, kind) ((n[m].version == latest || NO_VERSION) && (n[m].record == DOWN || n[m].record == kind))
#define vouches(m, kind)  (recorded(m, kind) || n[m].witness && recorded(other(m), kind))
#define outlasted(m)      (n[m].apart >= WAIT || m != me && n[m].witness && my.parted >= WAIT)
#define counts(m, kind)   (vouches(m, kind) || NO_SEPARATE && outlasted(m))
#define answered          (quorum == 3 && n[A].state == WATCHING && n[B].state == WATCHING && !n[A].late && !n[B].late)
#define byRecords(kind)   (answered && counts(me, kind) && (counts(other(me), kind) || NO_INTERSECTION))
#define byTime            (answered && outlasted(me) && outlasted(other(me)))

active [2] proctype member() {
end:
  do
  /* An assumption that the code does not enforce: a node does not go down again between meeting X and the start of its LRM. */
  :: d_step { my.state != OFF && (my.state != BOOTING || !my.met || NO_LRM_AT_BOOT) -> step("loses power, or has shut down");
       my.state = OFF; form(quorum & ~only(me)); exits(); my.late = 0; my.met = 0; my.missed = 0; my.received = 0 }
  :: d_step { my.state == OFF -> step("boots"); my.state = BOOTING }
  :: d_step { my.state == BOOTING -> step("starts its LRM"); my.state = WATCHING;
       when(my.met && !NO_MET, void()); my.witness = my.peer; my.peer = 0; my.met = 0; look() }
  :: d_step { my.state == WATCHING -> step("stops its LRM"); my.state = STOPPED; when(!NO_STOPPED, void()); exits() }
  :: d_step { my.state == STOPPED -> step("starts its LRM again"); my.state = WATCHING; look() }
  :: d_step { my.state == WATCHING && my.late -> step("looks at the members"); look() }
  :: d_step { byRecords(DOWN) || byTime -> step("concludes that X is down"); assert(!runs); my.saved = latest; my.record = DOWN; my.version = latest }
  :: d_step { byRecords(WATCHED) -> step("concludes that it knows the latest report of X"); assert(latest == issued || !runs) }
  od
}

#define votes(members) ((n[A].state != OFF || !in(members, A)) && (n[B].state != OFF || !in(members, B)))
#define joins(members, text) d_step { quorum != members && votes(members) -> printf(text); printf("\n"); form(members) }

/* X starts a guest only when each member has answered it, or has had no LRM for the whole wait. */
#define allows(m)   (!in(quorum, m) || n[m].state != WATCHING || !n[m].late)
#define issues(m)   when(in(quorum, m), n[m].received = issued)
#define inTime(m)   (n[m].state != WATCHING || n[m].lag < LAG)
#define ages(m)     when(n[m].state == WATCHING, n[m].lag = n[m].late; \
  when(!n[m].saw && n[m].apart < WAIT, n[m].apart++); when(n[m].parted < WAIT, n[m].parted++))

active proctype world() {
end:
  do
  :: joins(7, "A, B and X have quorum")
  :: joins(3, "A and B have quorum")
  :: joins(5, "A and X have quorum")
  :: joins(6, "B and X have quorum")
  :: joins(0, "no nodes have quorum")
  :: d_step { in(quorum, X) && issued == 0 && allows(A) && allows(B) -> printf("X issues a report, and starts a guest\n"); runs = 1; issued++; each(issues) }
  :: d_step { runs -> printf("X loses power\n"); runs = 0; silent = 0; form(quorum & ~only(X)) }
  :: d_step { inTime(A) && inTime(B) -> printf("time passes\n"); each(ages);
       when(runs && !in(quorum, X), silent++);
       when(silent == RESET, printf("X is reset by its watchdog\n"); runs = 0; silent = 0) }
  od
}
