// The dialog that adds or edits a fence device.
