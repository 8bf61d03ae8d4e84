#include "tests/event_time/graphs/row.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::test::graphs {
namespace {

constexpr Number kModulus = 1'000'003;

char letter_of(const Row& row) {
  return static_cast<char>('a' + (row.n % 26));
}

// Positive, so that a sum is 0 only if it is empty.
Number weight_of(const Row& row) {
  return 1 + (row.n % kModulus);
}

Row with_trail(Number n, std::string trail) {
  Row row = row_of(n);
  row.trail = std::move(trail);
  return row;
}

}  // namespace

Number mix(Number earlier, Number later) {
  return (((earlier % kModulus) * 7919) + ((later % kModulus) * 31) + 17) % kModulus;
}

std::string user_name(Number number) {
  return "u" + std::to_string(number % kUsers);
}

std::string shop_name(Number number) {
  return "s" + std::to_string(number % kShops);
}

Row row_of(Number n) {
  return {user_name(n), shop_name(n / kUsers), n};
}

std::string text_of(const Row& row) {
  return fmt::format(
      "{}/{}/{}{}{}", row.user, row.shop, row.n, row.trail,
      row.at == Instant() ? "" : fmt::format("/{}", row.at.time_since_epoch().count()));
}

bool passes(const Row& row, Number salt) {
  return mix(row.n, salt) % 5 < 3;
}

Row mapped(const Row& row, Number salt) {
  return row_of(salt % 4 == 0 ? 5 * (mix(row.n, salt) % 4) : mix(row.n, salt));
}

MaybeRow mapped_or_deleted(const Row& row, Number salt) {
  return mix(row.n, salt) % 5 == 0 ? MaybeRow() : row;
}

std::vector<Row> expanded(const Row& row, Number salt) {
  std::vector<Row> rows(static_cast<std::size_t>(mix(row.n, salt) % 3));
  Number index = 0;
  for (Row& made : rows) {
    made = row_of(mix(mix(index++, row.n), salt));
  }
  return rows;
}

Number branch_of(const Row& row) {
  return mix(row.n, 1) % kBranches;
}

Number id_of(const Row& row) {
  return row.n % 3;
}

Row paired(const Row* left, const Row* right, Number salt) {
  return row_of(
      mix(mix(left != nullptr ? left->n + 1 : 0, right != nullptr ? right->n + 1 : 0), salt));
}

Row tagged(const Row& row, Number tag) {
  return with_trail(mix(row.n, tag), row.trail);
}

Row deleted_row() {
  return with_trail(0, "-deleted");
}

std::vector<Row> global_rows() {
  return {row_of(0), row_of(kUsers)};
}

Row row_of_frame(const Frame& frame) {
  return row_of(mix(mix(mix(frame.records, frame.sum), mix(frame.max, frame.earliest)),
                    frame.previous.value_or(1)));
}

Row reduced(const Row& earlier, const Row& later, Order order) {
  return row_of(order == Order::kMatters ? mix(earlier.n, later.n)
                                         : (earlier.n + later.n) % kModulus);
}

Row added(const Row& row, Row aggregate, Order order) {
  std::string& trail = aggregate.trail;
  if (order == Order::kMatters) {
    return with_trail(mix(aggregate.n, row.n), std::move(trail) + letter_of(row));
  }
  trail.insert(std::ranges::upper_bound(trail, letter_of(row)), letter_of(row));
  return with_trail(aggregate.n + weight_of(row), std::move(trail));
}

Row combined(const Row& earlier, const Row& later) {
  std::string trail = earlier.trail + later.trail;
  std::ranges::sort(trail);
  return with_trail(earlier.n + later.n, std::move(trail));
}

MaybeRow subtracted(const Row& row, Row aggregate) {
  // It throws, and so fails the run, if the row was never added.
  aggregate.trail.erase(aggregate.trail.find(letter_of(row)), 1);
  return aggregate.trail.empty() ? MaybeRow()
                                 : with_trail(aggregate.n - weight_of(row), aggregate.trail);
}

}  // namespace weir::test::graphs
