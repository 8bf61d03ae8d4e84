#pragma once

#include "apps/lib/main/sorting_spool.h"

#include <weir/log/producer.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace weir::cli {

// A record of `weir produce`, and where it comes from.
struct ParsedLine {
  log::ProducerRecord record;
  std::uint64_t file = 0;  // the index of its path
  std::uint64_t line = 0;
  std::uint64_t text_bytes = 0;
};

// Keeps the records of files until all are read. They share their topic and their partition, if any.
//
// Bounds, errors and threading: those of SortingSpool.
class HeldRecords {
 public:
  enum class Order : std::uint8_t { kAsAdded, kByTimestamp };

  explicit HeldRecords(Order order) : order_(order) {}

  Status add(const ParsedLine& parsed);
  std::uint64_t size() const { return static_cast<std::uint64_t>(records_.end().value()); }
  // Errors: also those of `visit`.
  Status drain(const std::function<Status(const ParsedLine&)>& visit) &&;

 private:
  Order order_;
  log::ProducerRecord shared_;
  main_program::SortingSpool records_{std::make_shared<main_program::SpoolSpace>()};
  std::string packed_;
};

}  // namespace weir::cli
