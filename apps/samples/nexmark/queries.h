#pragma once

#include <span>
#include <string_view>
#include <vector>

namespace weir {
class StreamBuilder;
}

namespace weir::nexmark {

// Adds a query that writes its result to the topic `output`.
using AddQuery = void(StreamBuilder& builder, std::string_view output);

struct Query {
  std::string_view name;
  AddQuery* add = nullptr;
  std::vector<std::string_view> inputs;
  std::string_view summary;
};

std::span<const Query> all_queries();

AddQuery q0, q1, q2, q10, q13, q14, q21, q22;  // stateless_queries.cc
AddQuery q3, q4, q6, q9, q20;                  // join_queries.cc
AddQuery q5, q7, q8, q11, q12;                 // window_queries.cc
AddQuery q15, q16, q17, q18, q19;              // table_queries.cc
AddQuery count_bids, count_nlohmann_bids;      // window_queries.cc

}  // namespace weir::nexmark
