#pragma once

#include <weir/runtime/assert.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <arpa/inet.h>
#include <functional>
#include <string>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
#include <vector>

namespace weir::log::s3::test {

inline std::string reply(int status, std::string_view body = "", std::string_view headers = "") {
  return fmt::format("HTTP/1.1 {} X\r\nETag: \"v\"\r\n{}Content-Length: {}\r\n\r\n{}", status,
                     headers, body.size(), body);
}

inline std::string error_reply(int status, std::string_view code, std::string_view message = "m") {
  return reply(status,
               fmt::format("<Error><Code>{}</Code><Message>{}</Message></Error>", code, message));
}

// An HTTP server on loopback that gives the listed replies in order, one connection at a time.
// Threading: thread-safe. Its clients must be destroyed first.
class ScriptedServer {
 public:
  static constexpr const char* kClose = "close";  // instead of a reply
  static constexpr const char* kHang = "";

  // `on_request` runs before each reply, with the number of the request.
  explicit ScriptedServer(std::vector<std::string> replies,
                          std::function<void(std::size_t)> on_request = {})
      : replies_(std::move(replies)), on_request_(std::move(on_request)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address);
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    WEIR_ASSERT(::bind(listener_, generic, size) == 0 && ::listen(listener_, 8) == 0 &&
                ::getsockname(listener_, generic, &size) == 0);
    port_ = ntohs(address.sin_port);
    thread_ = std::thread([this] {
      for (int client = 0; (client = ::accept(listener_, nullptr, nullptr)) >= 0; ::close(client)) {
        while (serve(client)) {
        }
      }
    });
  }
  ~ScriptedServer() {
    ::shutdown(listener_, SHUT_RDWR);
    thread_.join();
    ::close(listener_);
  }

  std::string endpoint() const { return fmt::format("http://127.0.0.1:{}", port_); }
  std::string url() const { return "s3://b/p?endpoint=" + endpoint(); }
  // The request lines with their headers.
  std::vector<std::string> requests() const {
    const MutexLock lock(mutex_);
    return requests_;
  }
  std::string last_body() const {
    const MutexLock lock(mutex_);
    return last_body_;
  }

 private:
  bool serve(int client) {
    std::string head;
    for (char byte = 0; !head.ends_with("\r\n\r\n"); head += byte) {
      if (::recv(client, &byte, 1, 0) != 1) {
        return false;
      }
    }
    const std::size_t length = head.find("Content-Length: ");
    std::string body(length == std::string::npos ? 0 : std::stoul(head.substr(length + 16)), '\0');
    if (!body.empty() && ::recv(client, body.data(), body.size(), MSG_WAITALL) <= 0) {
      return false;
    }
    std::size_t number = 0;
    {
      const MutexLock lock(mutex_);
      number = requests_.size();
      requests_.push_back(head);
      last_body_ = std::move(body);
    }
    if (on_request_) {
      on_request_(number);
    }
    const std::string answer = number < replies_.size() ? replies_[number] : kClose;
    return answer != kClose && ::send(client, answer.data(), answer.size(), MSG_NOSIGNAL) >= 0;
  }

  const std::vector<std::string> replies_;
  const std::function<void(std::size_t)> on_request_;
  const int listener_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  int port_ = 0;
  mutable Mutex mutex_;
  std::vector<std::string> requests_;
  std::string last_body_;
  std::thread thread_;
};

}  // namespace weir::log::s3::test
