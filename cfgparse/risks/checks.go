package risks

// The checks of "doctor" whose warnings the monitoring reports too, unless they are accepted.
const (
	NodeOffline       = "node-offline"
	NearMiss          = "near-miss"
	MemberDown        = "member-down"
	MemberDisk        = "member-disk"
	DiskFull          = "disk-full"
	TimedWait         = "node-awaited-timed"
	Disarmed          = "disarmed"
	Clocks            = "clocks"
	HealthFails       = "ailing"
	Unprotected       = "unguarded"
	NoGuest           = "no-guest"
	RuleNotUnderstood = "rule-not-understood"
	RulesFile         = "rules-file"
)

// The checks that no release before 0.20 can accept.
const (
	GuestPaused      = "guest-paused"
	StandbyNoStorage = "standby-no-storage"
	MoveAfterLimited = "move-after-limited"
)
