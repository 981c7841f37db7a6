// Package flux tests Highwater with the library that Flux's kustomize-controller applies, prunes and checks health with. It is
// a separate module, so that the product does not depend on Flux.
package flux
