#include "runtime/http/http_stream.h"

#include <weir/runtime/logger.h>

#include <boost/asio/post.hpp>

#include <cerrno>
#include <sys/socket.h>

namespace weir::internal {
namespace {

Result<HttpTlsSession::Progress> socket_progress(ssize_t result, bool is_write) {
  if (result > 0) {
    return HttpTlsSession::Progress{.bytes = static_cast<std::size_t>(result)};
  }
  if (result < 0 && (errno == EAGAIN || errno == EINTR)) {
    return HttpTlsSession::Progress{.awaits_write = is_write};
  }
  return Error(Errc::kClosed, "the client disconnected");
}

}  // namespace

void HttpStream::expire_after(Duration time) {
  deadline_ = system_clock().monotonic() + time;
  timer_.expires_after(time);
  timer_.async_wait([weak = weak_from_this()](const boost::system::error_code& cancelled) {
    // The deadline may have moved after the timer had expired.
    const std::shared_ptr<HttpStream> self = weak.lock();
    if (!cancelled && self != nullptr &&
        self->timer_.expiry() <= boost::asio::steady_timer::clock_type::now()) {
      self->close();
    }
  });
}

void HttpStream::expire_never() {
  deadline_ = MonotonicTime::max();
  timer_.expires_at(boost::asio::steady_timer::time_point::max());
}

void HttpStream::end_sending() {
  tls_.reset();
  boost::system::error_code ignored;
  socket_.shutdown(boost::asio::ip::tcp::socket::shutdown_send, ignored);
}

void HttpStream::close() {
  tls_.reset();
  boost::system::error_code ignored;
  socket_.close(ignored);
}

Result<std::vector<std::string>> HttpStream::peer_principals() const {
  if (tls_ == nullptr) {
    return std::vector<std::string>();
  }
  return tls_->peer_principals();
}

Result<HttpStream::Progress> HttpStream::try_read(std::span<char> out) {
  if (tls_ != nullptr) {
    return tls_->read(out);
  }
  return socket_progress(::recv(socket_.native_handle(), out.data(), out.size(), 0), false);
}

Result<HttpStream::Progress> HttpStream::try_write(std::string_view bytes) {
  if (tls_ != nullptr) {
    return tls_->write(bytes);
  }
  return socket_progress(::send(socket_.native_handle(), bytes.data(), bytes.size(), MSG_NOSIGNAL),
                         true);
}

void HttpStream::await(const Progress& progress, std::function<void()> retry) {
  using Socket = boost::asio::ip::tcp::socket;
  socket_.async_wait(progress.awaits_write ? Socket::wait_write : Socket::wait_read,
                     [then = std::move(retry)](const boost::system::error_code&) { then(); });
}

// Each step is posted, so that a fast client cannot keep the thread to itself.
void HttpStream::read_some(std::span<char> out, OnRead done) {
  boost::asio::post(socket_.get_executor(),
                    [self = shared_from_this(), out, then = std::move(done)]() mutable {
                      self->continue_read(out, std::move(then));
                    });
}

void HttpStream::continue_read(std::span<char> out, OnRead done) {
  if (!socket_.is_open()) {
    done(std::nullopt);
    return;
  }
  const Result<Progress> progress = try_read(out);
  if (!progress.ok() && progress.error().code() != Errc::kClosed) {
    WEIR_DEBUG("an HTTP connection failed: {}", progress.error().message());
    done(std::nullopt);
  } else if (!progress.ok() || progress->bytes > 0) {
    done(progress.ok() ? progress->bytes : 0);
  } else {
    await(*progress, [self = shared_from_this(), out, then = std::move(done)]() mutable {
      self->continue_read(out, std::move(then));
    });
  }
}

void HttpStream::write(std::string_view bytes, OnWritten done) {
  boost::asio::post(socket_.get_executor(),
                    [self = shared_from_this(), bytes, then = std::move(done)]() mutable {
                      self->continue_write(bytes, std::move(then));
                    });
}

void HttpStream::continue_write(std::string_view bytes, OnWritten done) {
  if (!socket_.is_open()) {
    done(false);
    return;
  }
  const Result<Progress> progress = try_write(bytes);
  if (!progress.ok() || progress->bytes == bytes.size()) {
    done(progress.ok());
  } else if (progress->bytes > 0) {
    write(bytes.substr(progress->bytes), std::move(done));
  } else {
    await(*progress, [self = shared_from_this(), bytes, then = std::move(done)]() mutable {
      self->continue_write(bytes, std::move(then));
    });
  }
}

}  // namespace weir::internal
