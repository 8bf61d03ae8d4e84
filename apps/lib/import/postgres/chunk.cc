#include "apps/lib/import/postgres/chunk.h"

#include <weir/runtime/assert.h>

#include <algorithm>

namespace weir::importing {
namespace {

constexpr std::size_t kChunkBytesMax = 16U << 20U;

// COPY writes no octal or hexadecimal escapes. Requires: `out` has room, so that it does not move.
std::string_view unescape_copy_text(std::string_view text, std::string& out) {
  constexpr std::string_view kLetters = "bfnrtv";
  const std::size_t start = out.size();
  WEIR_ASSERT(start + text.size() <= out.capacity());
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool is_escape = text[i] == '\\' && i + 1 < text.size();
    i += is_escape ? 1U : 0U;
    const std::size_t letter = is_escape ? kLetters.find(text[i]) : std::string_view::npos;
    out += letter == std::string_view::npos ? text[i] : "\b\f\n\r\t\v"[letter];
  }
  return std::string_view(out).substr(start);
}

}  // namespace

void Chunk::clear() {
  bytes_.clear();
  events_.clear();
  by_key_.clear();
}

Result<bool> Chunk::read(Connection& sql, const RowEncoder& encoder) {
  clear();
  bytes_.reserve(kChunkBytesMax + (kChunkBytesMax / 16));
  cursor_.resize(encoder.key_columns().size());
  while (bytes_.size() < kChunkBytesMax) {
    WEIR_TRY_ASSIGN(const std::string_view line, sql.read_copy());
    if (line.empty()) {
      return true;
    }
    WEIR_TRY(add(encoder, line));
  }
  return false;
}

void Chunk::add_tombstone(std::string_view key) {
  WEIR_ASSERT(by_key_.empty());  // it points into events_ and bytes_
  events_.push_back({.start = bytes_.size(), .key_size = key.size()});
  bytes_ += key;
}

Status Chunk::add(const RowEncoder& encoder, std::string_view line) {
  line.remove_suffix(1);
  const bool has_escapes = line.find('\\') != std::string_view::npos;
  row_.clear();
  unescaped_.clear();
  unescaped_.reserve(line.size());
  for (std::size_t start = 0; start <= line.size() && encoder.column_count() > 0;) {
    const std::string_view text = line.substr(start, line.find('\t', start) - start);
    start += text.size() + 1;
    if (!has_escapes || text.find('\\') == std::string_view::npos) {
      row_.emplace_back(text);
    } else {
      row_.push_back(text == "\\N" ? std::nullopt
                                   : std::optional(unescape_copy_text(text, unescaped_)));
    }
  }
  Event event{.start = bytes_.size()};
  if (row_.size() != encoder.column_count() || !encoder.append_key(row_, bytes_)) {
    return Error(Errc::kUnavailable, "its primary key has changed");
  }
  event.key_size = bytes_.size() - event.start;
  encoder.append_event('r', row_, bytes_);
  event.value_size = bytes_.size() - event.start - event.key_size;
  events_.push_back(event);
  for (std::size_t i = 0; i < cursor_.size(); ++i) {
    cursor_[i] = *row_[encoder.key_columns()[i]];
  }
  return {};
}

void Chunk::forget(std::string_view key) {
  if (by_key_.empty()) {
    by_key_.reserve(events_.size());
    for (Event& event : events_) {
      by_key_.emplace(key_of(event), &event);
    }
  }
  if (const auto found = by_key_.find(key); found != by_key_.end()) {
    found->second->is_forgotten = true;
  }
}

void Chunk::forget_all() {
  for (Event& event : events_) {
    event.is_forgotten = true;
  }
}

Status Chunk::write(ImportWriter& out, const std::string& topic, Timestamp time) const {
  const auto or_null = [](ByteView bytes) {
    return bytes.empty() ? NullableBytes() : NullableBytes(bytes);
  };
  for (const Event& event : events_) {
    const ByteView value = ByteView(bytes_).substr(event.start + event.key_size, event.value_size);
    WEIR_TRY(event.is_forgotten
                 ? Status()
                 : out.write(topic, {or_null(key_of(event)), or_null(value), time, {}}));
  }
  return {};
}

std::size_t Chunk::rows_that_fit() const {
  return std::max<std::size_t>(1, events_.size() * (kChunkBytesMax / 4 * 3) / (bytes_.size() + 1));
}

}  // namespace weir::importing
