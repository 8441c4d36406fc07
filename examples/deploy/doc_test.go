// Package deploy_test tests the files of this folder, as far as that is possible without their target
// systems. nginx and HAProxy run in front of three real nodes, and nodes are started with the settings
// of the other files. If a program is not installed, its test is skipped and names the package.
package deploy_test
