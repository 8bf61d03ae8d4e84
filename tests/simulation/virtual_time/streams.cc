// Reads and writes on any kind of descriptor.
#include "tests/simulation/virtual_time/descriptors.h"
#include "tests/simulation/virtual_time/disk.h"
#include "tests/simulation/virtual_time/polling.h"
#include "tests/simulation/virtual_time/replace.h"
#include "tests/simulation/virtual_time/turn.h"

#include <algorithm>
#include <cstdio>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

namespace weir::virtual_time {
namespace {

// A pipe that has any room takes PIPE_BUF bytes without blocking.
ssize_t write_pipe(int number, const char* bytes, std::size_t size) {
  std::size_t done = 0;
  do {
    const bool blocks = block_on(number, POLLOUT);
    const ssize_t count = WEIR_REAL(write)(
        number, bytes + done, blocks ? std::min<std::size_t>(size - done, PIPE_BUF) : size);
    scheduler().wake(descriptor(descriptor(number).other_end).waiter);
    if (count < 0 || !blocks) {
      return count;
    }
    done += static_cast<std::size_t>(count);
  } while (done < size);
  return static_cast<ssize_t>(done);
}

}  // namespace

WEIR_REPLACE(ssize_t, read, int number, void* bytes, std::size_t size) {
  if (descriptor(number).kind == Descriptor::Kind::kSocket) {
    return ::recv(number, bytes, size, 0);
  }
  if (!descriptor(number).is_file()) {
    block_on(number, POLLIN);
  }
  return WEIR_REAL(read)(number, bytes, size);
}

WEIR_REPLACE(ssize_t, write, int number, const char* bytes, std::size_t size) {
  if (descriptor(number).kind == Descriptor::Kind::kSocket) {
    return ::send(number, bytes, size, 0);
  }
  return descriptor(number).is_file() ? write_file(number, bytes, size, -1)
                                      : write_pipe(number, bytes, size);
}

// std::cin reads through this. The C library fills its buffer without the replaced read().
WEIR_REPLACE(int, getc, std::FILE* file) {
  if (file->_IO_read_ptr >= file->_IO_read_end && !descriptor(::fileno(file)).is_file()) {
    block_on(::fileno(file), POLLIN);
  }
  return std::fgetc(file);
}

}  // namespace weir::virtual_time
