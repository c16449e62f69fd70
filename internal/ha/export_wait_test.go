package ha

// ManualTexts returns the cells of a kind in the manual, with the placeholders NODE and NAME.
func (k WaitKind) ManualTexts() (reason, deadline, remedy string) {
	row := waitTable[k]
	named := k.UntilEvent("NAME")
	remedy = row.remedy
	if row.timedRemedy != "" {
		remedy += ". *With a deadline:* " + row.timedRemedy
	}
	if row.adminRemedy != "" {
		remedy += ". *If it needs the administrator:* " + row.adminRemedy
	}
	return named.expand(row.reason, "NODE").String(), row.manual, named.expand(remedy, "NODE").String()
}
