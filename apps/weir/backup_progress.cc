#include "apps/weir/backup_progress.h"

#include "apps/weir/commands.h"

#include <fmt/format.h>

#include <utility>

namespace weir::cli {

std::string size_text(std::uint64_t bytes) {
  constexpr double kStep = 1024;
  auto value = static_cast<double>(bytes);
  const char* unit = nullptr;
  for (const char* larger : {"KiB", "MiB", "GiB", "TiB"}) {
    if (value >= kStep) {
      value /= kStep;
      unit = larger;
    }
  }
  return unit == nullptr ? fmt::format("{} B", bytes) : fmt::format("{:.1f} {}", value, unit);
}

TransferProgress::TransferProgress(const CommonOptions& common, std::string verb)
    : verb_(std::move(verb)),
      prints_lines_(!common.quiet && !stderr_is_terminal()),
      start_(system_clock().monotonic()),
      last_line_(start_),
      status_(common, [this] { return text(); }) {}

void TransferProgress::update(const log::BackupProgress& progress) {
  bytes_ = progress.bytes;
  fraction_ = progress.fraction;
  const MonotonicTime now = system_clock().monotonic();
  if (prints_lines_ && now - last_line_ >= std::chrono::seconds(10)) {
    last_line_ = now;
    say("{}: {}\n", kProgram, text());
  }
}

std::string TransferProgress::text() const {
  const std::chrono::duration<double> elapsed = system_clock().monotonic() - start_;
  return fmt::format(
      "{}%, {} {}, {} per second", static_cast<int>(100 * fraction_), size_text(bytes_), verb_,
      size_text(static_cast<std::uint64_t>(static_cast<double>(bytes_) / elapsed.count())));
}

}  // namespace weir::cli
