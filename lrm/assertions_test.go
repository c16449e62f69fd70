package lrm_test

import _ "pveha/internal/safety/safetytest" // a violated assertion panics
