package member

import (
	"os"
	"strings"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"pveha/internal/ha"
)

// logger forwards the warnings and errors of etcd. Each message is limited to two per minute,
// because etcd reports a dead member many times a second. Panics and fatal errors go directly to
// standard error.
func logger(log func(ha.Entry)) *zap.Logger {
	core := func(out zapcore.WriteSyncer, from, to zapcore.Level) zapcore.Core {
		encoder := zapcore.NewConsoleEncoder(zapcore.EncoderConfig{MessageKey: "text", ConsoleSeparator: " ", EncodeDuration: zapcore.StringDurationEncoder})
		return zapcore.NewCore(encoder, out, zap.LevelEnablerFunc(func(l zapcore.Level) bool { return from <= l && l <= to }))
	}
	return zap.New(zapcore.NewSamplerWithOptions(zapcore.NewTee(
		core(zapcore.AddSync(lines{ha.LevelWarning, log}), zap.WarnLevel, zap.WarnLevel),
		core(zapcore.AddSync(lines{ha.LevelErr, log}), zap.ErrorLevel, zap.ErrorLevel),
		core(os.Stderr, zap.DPanicLevel, zap.FatalLevel),
	), time.Minute, 2, 0))
}

type lines struct {
	level ha.Level
	log   func(ha.Entry)
}

func (l lines) Write(line []byte) (int, error) {
	l.log(ha.Entry{Level: l.level, Text: strings.TrimSpace(string(line))})
	return len(line), nil
}
