#pragma once

#include <string_view>

// Arithmetic on floating-point numbers that were decimals, such as prices and readings. It needs no
// state besides the result.

namespace weir::internal {

// If both are the nearest numbers to decimals that fit into the same 15 places (6 for a float),
// returns the nearest number to the sum of these decimals: 0.1 + 0.2 is 0.3. Otherwise a + b.
// It warns, with the name of the `column`, if rounding takes a noticeable part of the smaller one.
double decimal_sum(double a, double b, std::string_view column = {});
float decimal_sum(float a, float b, std::string_view column = {});
long double decimal_sum(long double a, long double b, std::string_view column = {});

// Likewise: 0.3 / 3 is 0.1.
double decimal_quotient(double a, double b);

}  // namespace weir::internal
