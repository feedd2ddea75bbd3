// Runs the e2e tests of k8s.io/kubernetes/test/e2e/apps, without the rest of Kubernetes' e2e suite.
package main

import (
	"flag"
	"os"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	"k8s.io/kubernetes/test/e2e/framework"

	_ "k8s.io/kubernetes/test/e2e/apps"
)

// Ginkgo needs a *testing.T only to report a failure, which RunSpecs also returns.
type noTest struct{}

func (noTest) Fail() {}

func main() {
	framework.RegisterCommonFlags(flag.CommandLine)
	framework.RegisterClusterFlags(flag.CommandLine)
	flag.Parse()
	framework.AfterReadingAllFlags(&framework.TestContext)
	gomega.RegisterFailHandler(framework.Fail)
	suite, reporter := framework.CreateGinkgoConfig()
	if !ginkgo.RunSpecs(noTest{}, "Kubernetes apps", suite, reporter) {
		os.Exit(1)
	}
}
