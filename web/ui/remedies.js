// Turns the remedies of `ha-manager` into buttons.
