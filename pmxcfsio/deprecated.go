package pmxcfsio

// RollCallFile is the former name of [BarrierFile].
//
// Deprecated: Use BarrierFile.
const RollCallFile = BarrierFile

// UnitFolder is the former name of [UnitDir].
//
// Deprecated: Use UnitDir.
const UnitFolder = UnitDir
