#pragma once

#include <weir/runtime/result.h>

#include <fmt/format.h>

#include <cerrno>
#include <string_view>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace weir::log {

// Owns a file descriptor, for what FileSystem does not cover: sockets and permissions.
class Descriptor {
 public:
  explicit Descriptor(int number = -1) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(other.release()) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    std::swap(number_, other.number_);
    return *this;
  }
  ~Descriptor() {
    if (is_open()) {
      ::close(number_);
    }
  }

  bool is_open() const { return number_ >= 0; }
  int get() const { return number_; }
  int release() { return std::exchange(number_, -1); }

 private:
  int number_;
};

// "cannot ACTION OBJECT: " and the text of errno.
inline Error system_call_error(std::string_view action, std::string_view object) {
  const std::error_code cause(errno, std::system_category());
  return {Errc::kIo, fmt::format("cannot {} {}: {}", action, object, cause.message())};
}

}  // namespace weir::log
