package stats

import (
	"math"

	"gonum.org/v1/gonum/mathext"
)

// lgamma returns ln Γ(x) for x > 0.
func lgamma(x float64) float64 {
	v, _ := math.Lgamma(x)
	return v
}

// normalTail returns the probability that a standard normal variable is at least z.
func normalTail(z float64) float64 { return math.Erfc(z/math.Sqrt2) / 2 }

// studentQuantile returns the value below which a Student t variable with df degrees of freedom lies with
// probability p >= 1/2.
func studentQuantile(p, df float64) float64 {
	x := mathext.InvRegIncBeta(df/2, 0.5, 2*(1-p))
	return math.Sqrt(df * (1 - x) / x)
}

// binomialBelow returns the probability that a binomial variable of n trials with probability p is less than k.
// n and k need not be whole.
func binomialBelow(k, n, p float64) float64 {
	switch {
	case k <= 0:
		return 0
	case k > n:
		return 1
	}
	return 1 - mathext.RegIncBeta(k, n-k+1, p)
}
