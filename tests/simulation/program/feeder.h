#pragma once

#include <weir/runtime/result.h>

#include <istream>
#include <map>
#include <string>

namespace weir::test::simulation {

// Sends records with Weir's producer, or with librdkafka's if `client` is "librdkafka". `log` is a
// list of bootstrap servers, or the absolute path of a directory. The lines are:
//
//   string TOPIC KEY VALUE TIMESTAMP
//   flush                            sends and commits the records, and prints the time taken
//   abort                            the same, but aborts them after 80 ms
//
// It ends at the first record that is not delivered.
Status feed(const std::string& log, const std::string& client,
            const std::map<std::string, std::string>& settings, std::istream& lines);

}  // namespace weir::test::simulation
