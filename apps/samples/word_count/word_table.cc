#include "apps/samples/word_count/word_table.h"

#include "apps/lib/cli/json_text.h"
#include "apps/lib/input/text/escape.h"

#include <weir/runtime/endian.h>
#include <weir/state/serde.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::word_count {
namespace {

bool ranks_before(std::int64_t count, const std::string& word, std::int64_t other_count,
                  const std::string& other_word) {
  return count != other_count ? count > other_count : word < other_word;
}

}  // namespace

void WordTable::clear_top() {
  candidates_.clear();
  last_kept_.reset();
}

Status WordTable::load(const std::string& key, ByteView stored) {
  WEIR_TRY_ASSIGN(const std::int64_t count, Serde<std::int64_t>::read(stored));
  if (!top().has_value()) {
    std::string rank(sizeof(count), '\0');
    store_be(rank.data(), std::uint64_t{INT64_MAX} - static_cast<std::uint64_t>(count));
    return add_line(rank + key, line(key, count));
  }
  if (!last_kept_.has_value() || ranks_before(count, key, last_kept_->count, last_kept_->word)) {
    put(key, count);
  }
  return {};
}

Status WordTable::update(const std::string& key, ByteView output) {
  WEIR_TRY_ASSIGN(const std::int64_t count, Serde<std::int64_t>::read(output));
  put(key, count);
  return {};
}

void WordTable::put(const std::string& word, std::int64_t count) {
  constexpr std::size_t kCandidatesMin = 1024;
  candidates_[word] = count;
  if (candidates_.size() < kCandidatesMin || candidates_.size() / 2 < top()) {
    return;
  }
  const std::vector<Row> kept = top_rows();
  candidates_.clear();
  for (const Row& row : kept) {
    candidates_.emplace(row.word, row.count);
  }
  if (!kept.empty()) {
    last_kept_ = kept.back();
  }
}

std::vector<WordTable::Row> WordTable::top_rows() const {
  std::vector<Row> rows;
  rows.reserve(candidates_.size());
  for (const auto& [word, count] : candidates_) {
    rows.push_back({count, word});
  }
  std::ranges::sort(rows, [](const Row& a, const Row& b) {
    return ranks_before(a.count, a.word, b.count, b.word);
  });
  rows.resize(std::min(rows.size(), top().value_or(rows.size())));
  return rows;
}

std::string WordTable::line(const std::string& word, std::int64_t count) const {
  return format() == cli::Format::kJson
             ? fmt::format("{{\"word\":{},\"count\":{}}}\n", cli::json_bytes(ByteView(word)), count)
             : fmt::format("{}\t{}\n", count, cli::escaped(word));
}

std::string WordTable::top_text() const {
  std::string text;
  for (const Row& row : top_rows()) {
    text += line(row.word, row.count);
  }
  return text;
}

}  // namespace weir::word_count
