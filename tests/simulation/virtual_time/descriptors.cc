#include "tests/simulation/virtual_time/descriptors.h"

#include "tests/simulation/virtual_time/replace.h"
#include "tests/simulation/virtual_time/turn.h"

#include <algorithm>
#include <array>
#include <fcntl.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

namespace weir::virtual_time {
namespace {

using Kind = Descriptor::Kind;

constexpr int kDescriptorsMax = 16'384;
std::array<Descriptor, kDescriptorsMax + 1> table;  // the last one stands for invalid numbers
std::size_t used = 0;

// The C library writes its own buffers without the replaced write(), so they must find room.
[[gnu::constructor]] void find_inherited_pipes() {
  for (const int number : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    struct stat status{};
    if (::fstat(number, &status) == 0 && S_ISFIFO(status.st_mode) &&
        this_process() != kFirstProcess) {
      set_descriptor(number, Kind::kSharedPipe);
      ::fcntl(number, F_SETPIPE_SZ, 1 << 20);
    }
  }
}

}  // namespace

Descriptor& descriptor(int number) {
  return number >= 0 && number < kDescriptorsMax ? table[static_cast<std::size_t>(number)]
                                                 : table.back() = {};
}

int set_descriptor(int number, Kind kind) {
  if (number >= kDescriptorsMax) {
    fail_run("a process has too many descriptors");
  }
  Descriptor& entry = descriptor(number) = {};
  entry.kind = kind;
  entry.other_end = number;
  if (number >= 0 && !entry.is_file()) {
    used = std::max(used, static_cast<std::size_t>(number) + 1);
  }
  return number;
}

std::span<Descriptor> descriptors() {
  return std::span(table).first(used);
}

void share_pipes() {
  for (Descriptor& entry : descriptors()) {
    entry.kind = entry.kind == Kind::kPipe ? Kind::kSharedPipe : entry.kind;
  }
}

void forget_sockets() {
  for (Descriptor& entry : descriptors()) {
    entry.kind = entry.kind == Kind::kSocket ? Kind::kFile : entry.kind;
  }
}

WEIR_REPLACE(int, pipe2, int* ends, int flags) {
  const int result = WEIR_REAL(pipe2)(ends, flags);
  if (result == 0) {
    descriptor(set_descriptor(ends[0], Kind::kPipe)).other_end = ends[1];
    descriptor(set_descriptor(ends[1], Kind::kPipe)).other_end = ends[0];
  }
  return result;
}

WEIR_REPLACE(int, pipe, int* ends) {
  return replaced_pipe2(ends, 0);
}

WEIR_REPLACE(int, eventfd, unsigned value, int flags) {
  return set_descriptor(WEIR_REAL(eventfd)(value, flags), Kind::kPipe);
}

WEIR_REPLACE(int, close, int number) {
  const Descriptor& entry = descriptor(number);
  if (entry.kind == Kind::kSocket) {
    network().close(entry.socket);
  } else if (entry.kind == Kind::kPipe) {
    scheduler().wake(descriptor(entry.other_end).waiter);
  }
  set_descriptor(number, Kind::kFile);
  return WEIR_REAL(close)(number);
}

}  // namespace weir::virtual_time
