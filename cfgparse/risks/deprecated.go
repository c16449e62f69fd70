package risks

// Unguarded is the former name of [Unprotected].
//
// Deprecated: Use Unprotected.
const Unguarded = Unprotected
