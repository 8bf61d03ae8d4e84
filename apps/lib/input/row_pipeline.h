#pragma once

#include "apps/lib/input/cell_members.h"
#include "apps/lib/input/notices.h"
#include "apps/lib/input/raw_rows.h"
#include "apps/lib/input/reader_memory.h"

#include <weir/runtime/result.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

// Converts and decodes batches of rows in parallel, with the results and warnings of one reader
// (docs/adr/0069).

namespace weir::cli {

// Takes the values of one batch after another.
//
// Threading: one call at a time. The deliver() calls of all decoders of a file are made in turn, in
//            the order of the lines.
class BatchDecoder {
 public:
  virtual ~BatchDecoder() = default;
  // Forgets the values, delivered or not.
  virtual void clear() = 0;
  // Takes the serialized value of a line, or why the line is none.
  virtual void add(const Result<std::string_view>& value, std::uint64_t line) = 0;
  // Takes a line of JSON if internal::read_plain_json() does.
  virtual bool add_plain(std::string_view /*json*/, std::uint64_t /*line*/) { return false; }
  // Takes a row of Parquet if the value is needed only as a struct, and `members` can store it.
  virtual bool add_cells(std::string_view /*row*/, CellMembers& /*members*/,
                         std::uint64_t /*line*/) {
    return false;
  }
  // Passes on the remaining values before that line. An error ends the reading.
  virtual Status deliver(std::uint64_t end_line) = 0;
};

struct Decoding {
  std::function<std::unique_ptr<BatchDecoder>()> make_decoder;
  std::size_t decoders_max = 1;  // with 1, everything runs on the calling thread
  // Or less, for the budget's share for fetches. Smaller batches change cores more often.
  std::size_t batch_bytes = 1U << 20U;
  std::size_t object_bytes = 0;  // of an object that a decoder keeps for each row of its batch
};

// Turns rows into serialized values. Threading: one call at a time.
class RowConverter {
 public:
  virtual ~RowConverter() = default;
  virtual void convert(const RawRows& rows, BatchDecoder& decoder) = 0;
  virtual void exchange(ReaderMemory& memory) = 0;
};

struct RowSource {
  // Adds rows until there is no room or no more.
  std::function<Status(RawRows&)> fill;
  std::function<std::unique_ptr<RowConverter>(Notices&)> make_converter;
  Notices* deferring = nullptr;  // those of `fill`, if it has any
};

// Errors: the first of `fill`, deliver() and the doubts of `notices`, in the order of the lines.
Status decode_rows(const RowSource& source, const Decoding& decoding, Notices& notices);

}  // namespace weir::cli
