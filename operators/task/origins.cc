#include "operators/task/origins.h"

#include "operators/task/byte_fields.h"

#include <algorithm>

namespace weir::internal {
namespace {

// The bytes sort as the numbers do.
void append_sortable(std::uint64_t number, std::string& out) {
  out.push_back(static_cast<char>(std::min<std::uint64_t>(number, UINT8_MAX)));
  if (number >= UINT8_MAX) {
    append_number(number, out);
  }
}

}  // namespace

void Origins::begin_record(std::size_t input, ByteView origin) {
  cause_.clear();
  if (input != 0) {
    append_sortable(input, cause_);
  }
  cause_.append(origin);
  results_ = 0;
}

// A task releases its own rows before it takes the records of their stamp. The end of the key must
// sort below any byte that could follow. Rows of one key and rank are one cause, so that the count
// keeps their order.
void Origins::begin_release(std::size_t release, std::uint64_t rank, ByteView key) {
  next_.assign(1, '\0');
  append_sortable(release, next_);
  append_sortable(rank, next_);
  for (const char byte : key.substr(0, kOriginBytesMax)) {
    next_.append(byte == '\0' ? ByteView("\0\xff", 2) : ByteView(&byte, 1));
  }
  next_.append(2, '\0');
  if (next_ != cause_) {
    cause_.swap(next_);
    results_ = 0;
  }
}

// The first result of a cause adds nothing. The count of a later sub-topology must therefore sort
// below that of an earlier one.
ByteView Origins::next(Stamp stamp) {
  next_ = cause_;
  if (stamp > last_stamp_) {
    results_ = 0;
  }
  if (results_ != 0) {
    next_.push_back(static_cast<char>(UINT8_MAX - std::min<std::size_t>(depth_, UINT8_MAX)));
    append_sortable(results_, next_);
  }
  ++results_;
  restore(stamp, ByteView(next_).substr(0, kOriginBytesMax));
  return last_;
}

void Origins::restore(Stamp stamp, ByteView origin) {
  if (stamp > last_stamp_ || (stamp == last_stamp_ && origin > last_)) {
    last_stamp_ = stamp;
    last_ = origin;
  }
}

}  // namespace weir::internal
