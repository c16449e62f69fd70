// The fence devices and their connections.
