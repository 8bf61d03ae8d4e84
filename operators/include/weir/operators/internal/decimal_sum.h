#pragma once

#include <vector>

// Arithmetic on floating-point numbers, which often were decimals, such as prices and readings.

namespace weir::internal {

// Returns the nearest number to the sum of `a`, `b` and `rests`, and replaces `rests` with numbers
// that add up to exactly what the result lacks. After an overflow, the result is not finite.
//
// If there are no rests, and both are the nearest numbers to decimals that fit into the same 15
// places (6 for a float), it adds these decimals instead and leaves no rest: 0.1 + 0.2 is 0.3.
//
// Bounds: the bits of the rests do not overlap, so the range of exponents limits their number.
double exact_sum(double a, double b, std::vector<double>& rests);
float exact_sum(float a, float b, std::vector<double>& rests);

// Divides such decimals: 0.3 / 3 is 0.1.
double decimal_quotient(double a, double b);

}  // namespace weir::internal
