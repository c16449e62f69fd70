package hacfg_test

import (
	"fmt"
	"log"

	"pveha/cfgparse/hacfg"
)

// A parser returns the valid part of a file, and a problem for everything else.
func ExampleParseResources() {
	resources, problems := hacfg.ParseResources("resources.cfg", []byte("vm: 100\n\tstate stopped\n\tmax_restart many\n"))
	service := resources.ByID["vm:100"].Service()
	fmt.Println(service.State, service.MaxRestart)
	for _, problem := range problems {
		fmt.Println(problem.File(), "line", problem.Line(), "key", problem.Key())
	}
	// Output:
	// stopped 1
	// resources.cfg line 3 key max_restart
}

// An edit keeps comments, and the lines that it does not understand.
func ExampleResources_Change() {
	resources, _ := hacfg.ParseResources("resources.cfg", []byte("# the shop\nvm: 100\n\tstate started\n\tcolour blue\n"))
	if err := resources.Change("vm:100", hacfg.Change{Set: map[string]string{"state": "stopped"}}); err != nil {
		log.Fatal(err)
	}
	text, err := resources.Write()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%q\n", text)
	// Output: "# the shop\nvm: 100\n\tstate stopped\n\tcolour blue\n"
}
