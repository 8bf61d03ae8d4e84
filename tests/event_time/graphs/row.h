#pragma once

#include <chrono>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// The values of generated graphs, and the functions that their programs pass to operators.
namespace weir::test::graphs {

using Number = std::int64_t;
using Instant = std::chrono::sys_time<std::chrono::microseconds>;

struct Row {
  std::string user;
  std::string shop;
  Number n = 0;
  Instant at = {};         // only input has a time
  std::string trail = {};  // grows in aggregates

  friend bool operator==(const Row&, const Row&) = default;
};
using MaybeRow = std::optional<Row>;

inline constexpr Number kUsers = 6;
inline constexpr Number kShops = 3;

// The order of the values that are folded with it matters.
Number mix(Number earlier, Number later);
std::string user_name(Number number);
std::string shop_name(Number number);
// Its user and shop follow from `n`.
Row row_of(Number n);
std::string text_of(const Row& row);

bool passes(const Row& row, Number salt);
// Some salts leave only a few different results, so that values repeat.
Row mapped(const Row& row, Number salt);
MaybeRow mapped_or_deleted(const Row& row, Number salt);
std::vector<Row> expanded(const Row& row, Number salt);
Number branch_of(const Row& row);
inline constexpr Number kBranches = 3;
Number id_of(const Row& row);
Row paired(const Row* left, const Row* right, Number salt);
// Marks a result with the start of its window or with its rank.
Row tagged(const Row& row, Number tag);
// Stands for a tombstone in a stream.
Row deleted_row();
// The global table lacks one shop.
std::vector<Row> global_rows();

// The columns of a rolling frame.
struct Frame {
  Number records = 0;
  Number sum = 0;
  Number max = 0;
  Number earliest = 0;
  std::optional<Number> previous = {};
};
Row row_of_frame(const Frame& frame);

enum class Order { kMatters, kIsIrrelevant };

Row reduced(const Row& earlier, const Row& later, Order order);
Row added(const Row& row, Row aggregate, Order order);
// These two require aggregates of Order::kIsIrrelevant. An empty one is deleted.
Row combined(const Row& earlier, const Row& later);
MaybeRow subtracted(const Row& row, Row aggregate);

}  // namespace weir::test::graphs
