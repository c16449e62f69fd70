package watchdogmux

// HangUp is the former name of [Disconnect].
//
// Deprecated: Use Disconnect.
const HangUp = Disconnect

// Hangup is the former name of [HangupSignal].
//
// Deprecated: Use HangupSignal.
const Hangup = HangupSignal
