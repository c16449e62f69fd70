// The fencing mode and the fence options.
