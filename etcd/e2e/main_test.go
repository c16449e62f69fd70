//go:build e2e

package e2e

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"pveha/testbed/e2e/bed"
)

// debVariable is the environment variable with the path of the package. The Makefile sets it.
const debVariable = "PVEHA_ETCD_DEB"

const debInside = "/root/pve-ha-go-etcd_test.deb"

// The units that every node has.
const (
	web = "web.service"
	db  = "db@main.service"
)

var tour = flag.Bool("tour", false, "show a failover instead of running tests")

var lab = bed.Lab{
	Target: "etcd-e2e", Variables: []string{debVariable}, Plain: true,
	Furnish: func(machine *bed.Layer) error {
		return errors.Join(
			machine.Copy(os.Getenv(debVariable), debInside),
			machine.StandIn("fetch"),
			machine.Write("etc/systemd/system/web.service", bed.WebUnit(80), 0o644),
			machine.Write("etc/systemd/system/db@.service", bed.WebUnit(81), 0o644),
		)
	},
}

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "fetch" {
		os.Exit(fetch(os.Args[1]))
	}
	lab.Main(func() int {
		if *tour {
			return runTour()
		}
		return m.Run()
	})
}

// fetch is a program of the nodes. It prints what a URL answers to a client without a certificate.
func fetch(url string) int {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err == nil {
		var answer *http.Response
		if answer, err = client.Do(request); err == nil {
			_, err = io.Copy(os.Stdout, answer.Body)
			err = errors.Join(err, answer.Body.Close())
			if answer.StatusCode != http.StatusOK {
				err = errors.New(answer.Status)
			}
		}
	}
	if err != nil {
		fmt.Println(err)
		return 1
	}
	return 0
}
