#include "apps/lib/cli/progress.h"

#include "apps/lib/cli/terminal.h"

#include <weir/runtime/clock.h>

#include <fmt/format.h>

#include <chrono>
#include <fstream>
#include <utility>

namespace weir::cli {
namespace {

constexpr auto kInterval = std::chrono::milliseconds(300);  // the first picture comes behind it
constexpr int kPicturesOfRest = 6;  // that a count still stands when it does not grow

std::uint64_t mebibytes_read() {
  std::ifstream io("/proc/self/io");
  std::string name;
  std::uint64_t bytes = 0;
  io >> name >> bytes;  // "rchar: 323934931"
  return bytes >> 20U;
}

}  // namespace

Progress::Progress(const CommonOptions& common, Text text) : text_(std::move(text)) {
  if (!common.quiet && stderr_is_terminal()) {
    thread_ = std::thread([this] { run(); });
  }
}

Progress::~Progress() {
  if (thread_.joinable()) {
    {
      const MutexLock lock(mutex_);
      done_ = true;
    }
    changed_.notify_all();
    thread_.join();
    show_status({});
  }
}

void Progress::run() {
  for (;;) {
    {
      const MutexLock lock(mutex_);
      const MonotonicTime next = system_clock().monotonic() + kInterval;
      while (!done_ && system_clock().monotonic() < next) {
        changed_.wait_for(mutex_, next - system_clock().monotonic());
      }
      if (done_) {
        return;
      }
    }
    show_status(text_());
  }
}

Progress::Text counted(std::string_view what, std::function<std::uint64_t()> count) {
  return [unit = std::string(what), current = std::move(count), began = system_clock().monotonic(),
          last = std::uint64_t{0}, rests = 0]() mutable -> std::string {
    const std::uint64_t now = current();
    rests = now == last ? rests + 1 : 0;
    last = now;
    if (now == 0 || rests > kPicturesOfRest) {
      return {};
    }
    const double seconds =
        std::chrono::duration<double>(system_clock().monotonic() - began).count();
    std::string label = unit;
    const std::string noun = unit.substr(0, unit.find(' '));
    if (now == 1 && noun.ends_with('s')) {
      label.erase(noun.size() - 1, 1);
    }
    return fmt::format("{} {}, {:.0f} per second", now, label, static_cast<double>(now) / seconds);
  };
}

Progress::Text counted_reading() {
  return counted("MiB read", mebibytes_read);
}

}  // namespace weir::cli
