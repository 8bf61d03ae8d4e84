#include "apps/lib/cli/sorted_rows.h"

#include <weir/runtime/endian.h>
#include <weir/runtime/internal/temporary_directory.h>
#include <weir/runtime/memory_budget.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <compare>
#include <optional>
#include <span>
#include <utility>

namespace weir::cli {
namespace {

constexpr std::size_t kRowHeaderBytes = 2 * sizeof(std::uint32_t);
constexpr std::size_t kRunReadBytes = 16U << 10U;
constexpr std::size_t kRunWriteBytes = 256U << 10U;

// Orders like the key, unless the prefixes are equal.
std::uint64_t key_prefix(ByteView key) {
  std::array<char, sizeof(std::uint64_t)> padded{};
  if (key.size() < padded.size()) {
    std::ranges::copy(key, padded.begin());
  }
  return load_be<std::uint64_t>(key.size() < padded.size() ? padded.data() : key.data());
}

struct EncodedRow {
  const char* header = nullptr;

  ByteView key() const { return {header + kRowHeaderBytes, load_be<std::uint32_t>(header)}; }
  ByteView value() const { return {header + kRowHeaderBytes + key().size(), value_size()}; }
  std::size_t value_size() const { return load_be<std::uint32_t>(header + sizeof(std::uint32_t)); }
  std::size_t size() const { return kRowHeaderBytes + key().size() + value_size(); }
};

class RunReader {
 public:
  RunReader(File& file, std::uint64_t begin, std::uint64_t end)
      : file_(&file), position_(begin), end_(end) {}

  // Valid until next().
  EncodedRow row() const { return {buffer_.data() + at_}; }
  // Moves to the first or the next row. Returns false at the end.
  Result<bool> next() {
    at_ += buffer_.empty() ? 0 : row().size();
    if (at_ == buffer_.size() && position_ == end_) {
      return false;
    }
    WEIR_TRY(fill(kRowHeaderBytes));
    WEIR_TRY(fill(row().size()));
    return true;
  }

 private:
  Status fill(std::size_t needed) {
    const std::size_t kept = buffer_.size() - at_;
    if (kept >= needed) {
      return {};
    }
    const auto count = static_cast<std::size_t>(
        std::min<std::uint64_t>(std::max(needed, kRunReadBytes) - kept, end_ - position_));
    buffer_.erase(0, std::exchange(at_, 0));
    buffer_.resize(kept + count);
    WEIR_TRY(read_temporary(*file_, position_, std::span(buffer_).subspan(kept)));
    WEIR_ASSERT(buffer_.size() >= needed);
    position_ += count;
    return {};
  }

  File* file_;
  std::uint64_t position_;
  std::uint64_t end_;
  std::string buffer_;
  std::size_t at_ = 0;
};

class RunWriter {
 public:
  RunWriter(File& file, std::uint64_t begin) : file_(file), end_(begin) {}

  // Returns false after an error, which finish() returns.
  bool add(EncodedRow row) {
    piece_.append(row.header, row.size());
    if (piece_.size() >= kRunWriteBytes) {
      write();
    }
    return status_.ok();
  }
  // Returns the end of the run.
  Result<std::uint64_t> finish() {
    write();
    WEIR_TRY(status_);
    return end_;
  }

 private:
  void write() {
    if (status_.ok()) {
      status_ = file_.write_at(end_, piece_);
    }
    end_ += piece_.size();
    piece_.clear();
  }

  File& file_;
  std::uint64_t end_;
  std::string piece_;
  Status status_;
};

// Visits the rows of consecutive runs until `visit` returns false.
Status merge_runs(File& file, std::uint64_t begin, std::span<const std::uint64_t> ends,
                  const std::function<bool(EncodedRow)>& visit) {
  std::vector<RunReader> runs;
  std::vector<std::size_t> heap;
  for (std::size_t i = 0; i < ends.size(); ++i) {
    runs.emplace_back(file, i == 0 ? begin : ends[i - 1], ends[i]);
    WEIR_TRY_ASSIGN(const bool has_row, runs.back().next());
    if (has_row) {
      heap.push_back(i);
    }
  }
  // Of equal keys, that of the latest run comes first.
  const auto follows = [&runs](std::size_t a, std::size_t b) {
    const int order = runs[a].row().key().compare(runs[b].row().key());
    return order != 0 ? order > 0 : a < b;
  };
  std::ranges::make_heap(heap, follows);
  std::optional<std::string> last_key;
  while (!heap.empty()) {
    std::ranges::pop_heap(heap, follows);
    RunReader& run = runs[heap.back()];
    if (const EncodedRow row = run.row(); !last_key.has_value() || *last_key != row.key()) {
      last_key = row.key();
      if (!visit(row)) {
        break;
      }
    }
    WEIR_TRY_ASSIGN(const bool has_row, run.next());
    if (has_row) {
      std::ranges::push_heap(heap, follows);
    } else {
      heap.pop_back();
    }
  }
  return {};
}

}  // namespace

std::size_t sort_buffer_bytes() {
  return std::clamp<std::size_t>(MemoryBudget::process().share(MemoryUse::kOrdering), 64U << 10U,
                                 32U << 20U);
}

Result<std::shared_ptr<File>> open_unlinked_file() {
  internal::TemporaryDirectory directory;
  WEIR_TRY_ASSIGN(const std::string path, directory.create("weir-sort"));
  return posix_file_system().open(join_path(path, "runs"), OpenMode::kCreateNew);
}

Status read_temporary(File& file, std::uint64_t position, std::span<char> out) {
  WEIR_TRY_ASSIGN(const std::size_t read, file.read_at(position, out));
  if (read != out.size()) {
    return Error(Errc::kIo,
                 fmt::format("the temporary file {} was cut short; check TMPDIR", file.path()));
  }
  return {};
}

void append_sort_field(std::string& key, ByteView field) {
  for (std::size_t zero = field.find('\0'); zero != ByteView::npos; zero = field.find('\0')) {
    key.append(field.substr(0, zero + 1)) += '\1';
    field.remove_prefix(zero + 1);
  }
  key.append(field).append(2, '\0');
}

Status SortedRows::add(ByteView key, ByteView value) {
  const std::size_t bytes_max = sort_buffer_bytes();
  const std::size_t used = buffer_.size() + (entries_.size() * sizeof(Entry));
  if (!entries_.empty() && used + kRowHeaderBytes + key.size() + value.size() > bytes_max) {
    if (Status written = write_run(); !written.ok()) {
      return std::move(written).error().with_context("sort records under TMPDIR");
    }
  }
  buffer_.reserve(bytes_max);  // pages become resident as they are filled
  std::array<char, kRowHeaderBytes> header{};
  store_be(store_be(header.data(), static_cast<std::uint32_t>(key.size())),
           static_cast<std::uint32_t>(value.size()));
  entries_.push_back({key_prefix(key), buffer_.size()});
  buffer_.append(header.data(), header.size()).append(key).append(value);
  return {};
}

// Of equal keys, the latest row sorts first and remains.
void SortedRows::sort_buffer() {
  const auto compare = [this](const Entry& a, const Entry& b) {
    return a.prefix != b.prefix
               ? a.prefix <=> b.prefix
               : EncodedRow{&buffer_[a.start]}.key() <=> EncodedRow{&buffer_[b.start]}.key();
  };
  const auto is_unordered = [&](const Entry& a, const Entry& b) {
    return std::is_gteq(compare(a, b));
  };
  if (std::ranges::adjacent_find(entries_, is_unordered) == entries_.end()) {
    return;
  }
  std::ranges::sort(entries_, [&](const Entry& a, const Entry& b) {
    const std::strong_ordering order = compare(a, b);
    return std::is_neq(order) ? std::is_lt(order) : a.start > b.start;
  });
  const auto repeated = std::ranges::unique(
      entries_, [&](const Entry& a, const Entry& b) { return std::is_eq(compare(a, b)); });
  entries_.erase(repeated.begin(), repeated.end());
}

const char* SortedRows::sorted_row(std::size_t index) const {
  constexpr std::size_t kAhead = 8;
  const std::size_t later = entries_[std::min(index + kAhead, entries_.size() - 1)].start;
  __builtin_prefetch(&buffer_[later]);
  __builtin_prefetch(&buffer_[std::min(later + 64, buffer_.size())]);
  return &buffer_[entries_[index].start];
}

Status SortedRows::write_run() {
  if (file_ == nullptr) {
    WEIR_TRY_ASSIGN(file_, open_unlinked_file());
  }
  sort_buffer();
  RunWriter writer(*file_, run_ends_.empty() ? 0 : run_ends_.back());
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    writer.add({sorted_row(i)});
  }
  WEIR_TRY_ASSIGN(const std::uint64_t end, writer.finish());
  run_ends_.push_back(end);
  buffer_.clear();
  entries_.clear();
  return {};
}

// Each pass merges neighboring runs into a new file.
Status SortedRows::shorten_runs() {
  const std::size_t runs_max = sort_buffer_bytes() / kRunReadBytes;
  while (run_ends_.size() > runs_max) {
    WEIR_TRY_ASSIGN(const std::shared_ptr<File> merged, open_unlinked_file());
    std::vector<std::uint64_t> ends;
    for (std::size_t first = 0; first < run_ends_.size(); first += runs_max) {
      RunWriter writer(*merged, ends.empty() ? 0 : ends.back());
      const auto runs =
          std::span(run_ends_).subspan(first, std::min(runs_max, run_ends_.size() - first));
      WEIR_TRY(merge_runs(*file_, first == 0 ? 0 : run_ends_[first - 1], runs,
                          [&](EncodedRow row) { return writer.add(row); }));
      WEIR_TRY_ASSIGN(const std::uint64_t end, writer.finish());
      ends.push_back(end);
    }
    file_ = merged;
    run_ends_ = std::move(ends);
  }
  return {};
}

Status SortedRows::drain(const Visitor& visit) {
  SortedRows rows = std::exchange(*this, SortedRows());
  if (rows.file_ != nullptr) {
    WEIR_TRY(rows.write_run());
    std::string().swap(rows.buffer_);
    WEIR_TRY(rows.shorten_runs());
    return merge_runs(*rows.file_, 0, rows.run_ends_,
                      [&](EncodedRow row) { return visit(row.value()); });
  }
  rows.sort_buffer();
  for (std::size_t i = 0; i < rows.entries_.size(); ++i) {
    if (!visit(EncodedRow{rows.sorted_row(i)}.value())) {
      break;
    }
  }
  // A caller that sorts many small groups allocates only once.
  if (rows.buffer_.size() <= kRunWriteBytes && entries_.empty()) {
    rows.buffer_.clear();
    rows.entries_.clear();
    *this = std::move(rows);
  }
  return {};
}

}  // namespace weir::cli
