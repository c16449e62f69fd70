package crm

import _ "pveha/internal/safety/safetytest" // a violated assertion panics
