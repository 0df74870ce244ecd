// Writes a short decimal that is parsed back to a given double, with the algorithm Grisu2 by Florian Loitsch.
//
// For a small share of all doubles, Grisu2 finds a decimal that is not the shortest or not the closest, so std::to_chars
// would write other digits. Redis and Valkey write those of Grisu2, for example 9999999999999999e7 for 1e23.
#pragma once

namespace holdfast {

// Writes at most 25 characters, in the notation of Redis, and returns their end. Requires a finite value other than zero.
char* write_grisu2(char* to, double value);

}  // namespace holdfast
