#pragma once

// Arithmetic on floating-point numbers that were decimals, such as prices and readings. It needs no
// state besides the result.

namespace weir::internal {

// If both are the nearest numbers to decimals that fit into the same 15 places (6 for a float),
// returns the nearest number to the sum of these decimals: 0.1 + 0.2 is 0.3. Otherwise a + b.
double decimal_sum(double a, double b);
float decimal_sum(float a, float b);
inline long double decimal_sum(long double a, long double b) {
  return a + b;
}

// Likewise: 0.3 / 3 is 0.1.
double decimal_quotient(double a, double b);

}  // namespace weir::internal
