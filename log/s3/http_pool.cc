#include "log/s3/http_pool.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <curl/curl.h>
#include <sys/socket.h>
#include <utility>

namespace weir::log::s3 {
namespace {

using CurlLong = long;  // NOLINT(google-runtime-int): libcurl's variadic functions require it
using HeaderList = std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)>;

constexpr std::size_t kIdleConnectionsMax = 32;
constexpr std::size_t kBodyBytesMax = 1U << 30U;
constexpr std::size_t kErrorBodyBytesMax = 1U << 20U;
constexpr CurlLong kTransferBufferBytes = 512L << 10L;
constexpr int kCancelCheckMs = 50;
constexpr std::chrono::milliseconds kCleanupTimeout{2000};

struct Receiver {
  CURL* curl = nullptr;
  std::span<const std::span<char>> buffers;  // those that are not full
  std::size_t filled = 0;                    // of the first of them
  bool uses_buffers = false;
  HttpResponse response = {};
};

std::size_t receive_body(char* bytes, std::size_t /*one*/, std::size_t count, void* target) {
  Receiver& receiver = *static_cast<Receiver*>(target);
  CurlLong status = 0;
  curl_easy_getinfo(receiver.curl, CURLINFO_RESPONSE_CODE, &status);
  const bool is_success = status / 100 == 2;
  if (!receiver.uses_buffers || !is_success) {
    std::string& body = receiver.response.body;
    const std::size_t room = (is_success ? kBodyBytesMax : kErrorBodyBytesMax) - body.size();
    body.append(bytes, std::min(count, room));
    return is_success ? std::min(count, room) : count;
  }
  std::size_t taken = 0;
  while (taken < count && !receiver.buffers.empty()) {
    const std::span<char> room = receiver.buffers.front().subspan(receiver.filled);
    const std::size_t size = std::min(room.size(), count - taken);
    std::copy_n(bytes + taken, size, room.data());
    taken += size;
    receiver.filled += size;
    if (size == room.size()) {
      receiver.buffers = receiver.buffers.subspan(1);
      receiver.filled = 0;
    }
  }
  receiver.response.buffered_bytes += taken;
  return taken;
}

// A program that the process starts must not inherit the connection.
curl_socket_t open_cloexec_socket(void* /*context*/, curlsocktype /*purpose*/,
                                  curl_sockaddr* address) {
  return ::socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

// libcurl repeats a request by itself if a reused connection closes without a response. A write may
// have been applied by then, which the caller has to know.
int refuse_resend(void* was_sent, char* /*remote*/, char* /*local*/, int /*remote_port*/,
                  int /*local_port*/) {
  return std::exchange(*static_cast<bool*>(was_sent), true) ? CURL_PREREQFUNC_ABORT
                                                            : CURL_PREREQFUNC_OK;
}

HeaderList header_list(const Fields& headers) {
  curl_slist* list = curl_slist_append(nullptr, "Expect:");
  for (const auto& [name, value] : headers) {
    list = curl_slist_append(list, fmt::format("{}: {}", name, value).c_str());
  }
  return {list, curl_slist_free_all};
}

}  // namespace

// A transfer runs on a multi handle, which keeps the connection and lets us check for cancel().
class HttpPool::Connection {
 public:
  explicit Connection(const HttpOrigin& origin) : origin_(origin) {}

  Result<HttpResponse> send(const HttpRequest& request, const std::atomic<bool>& cancelled) {
    CURL* const curl = easy_.get();
    if (curl == nullptr || multi_ == nullptr) {
      return Error(Errc::kUnavailable,
                   "cannot initialize libcurl; check the limits on memory and open files");
    }
    const HeaderList headers = header_list(request.headers);
    Receiver receiver{curl, request.buffers, 0, !request.buffers.empty()};
    configure(request);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &receiver);
    curl_multi_add_handle(multi_.get(), curl);
    Status done = transfer(request, cancelled);
    CurlLong status = 0;
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    receiver.response.status = static_cast<int>(status);
    receiver.response.etag = header("etag");
    receiver.response.content_range = header("content-range");
    receiver.response.bucket_region = header("x-amz-bucket-region");
    curl_multi_remove_handle(multi_.get(), curl);
    curl_easy_reset(curl);
    WEIR_TRY(std::move(done));
    return std::move(receiver.response);
  }

 private:
  void configure(const HttpRequest& request) {
    CURL* const curl = easy_.get();
    details_.front() = '\0';
    const std::string url = origin_.url() + request.target;
    curl_easy_setopt(curl, CURLOPT_URL, url.c_str());
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
    if (request.method == "PUT" || request.method == "POST") {
      was_sent_ = false;
      curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, refuse_resend);
      curl_easy_setopt(curl, CURLOPT_PREREQDATA, &was_sent_);
      curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                       static_cast<curl_off_t>(request.body.size()));
      curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
    }
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, CurlLong{CURL_HTTP_VERSION_1_1});
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "weir");
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, open_cloexec_socket);
    // Otherwise a request that has timed out waits for its name resolution.
    curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, CurlLong{origin_.time_max.count()});
    curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, kTransferBufferBytes);
    curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, kTransferBufferBytes);
    curl_easy_setopt(curl, CURLOPT_PROXY, origin_.proxy.c_str());
    curl_easy_setopt(curl, CURLOPT_NOPROXY, origin_.no_proxy.c_str());
    curl_easy_setopt(curl, CURLOPT_SSLVERSION, CurlLong{CURL_SSLVERSION_TLSv1_2});
    if (!origin_.ca_file.empty()) {
      curl_easy_setopt(curl, CURLOPT_CAINFO, origin_.ca_file.c_str());
      curl_easy_setopt(curl, CURLOPT_CAPATH, nullptr);
    }
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, receive_body);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, details_.data());
  }

  Status transfer(const HttpRequest& request, const std::atomic<bool>& cancelled) {
    const std::chrono::milliseconds timeout =
        request.is_cleanup ? std::min(origin_.timeout, kCleanupTimeout) : origin_.timeout;
    MonotonicTime moved_at = system_clock().monotonic();
    for (curl_off_t moved = 0;;) {
      int count = 0;
      if (curl_multi_perform(multi_.get(), &count) != CURLM_OK) {
        return failure(CURLE_OUT_OF_MEMORY);
      }
      if (const CURLMsg* message = curl_multi_info_read(multi_.get(), &count)) {
        return message->data.result == CURLE_OK ? Status() : failure(message->data.result);
      }
      if (cancelled && !request.is_cleanup) {
        return Error(Errc::kClosed, "the request was cancelled");
      }
      const MonotonicTime now = system_clock().monotonic();
      if (const curl_off_t bytes = transferred_bytes(); bytes != moved) {
        moved = bytes;
        moved_at = now;
      } else if (now - moved_at > timeout) {
        return Error(Errc::kTimedOut,
                     fmt::format("{} did not respond for {} ms; check the server and the "
                                 "network",
                                 origin_.url(), timeout.count()));
      }
      curl_multi_poll(multi_.get(), nullptr, 0, kCancelCheckMs, nullptr);
    }
  }

  curl_off_t transferred_bytes() const {
    curl_off_t sent = 0;
    curl_off_t received = 0;
    curl_easy_getinfo(easy_.get(), CURLINFO_SIZE_UPLOAD_T, &sent);
    curl_easy_getinfo(easy_.get(), CURLINFO_SIZE_DOWNLOAD_T, &received);
    return sent + received;
  }

  std::string header(const char* name) const {
    curl_header* found = nullptr;
    return curl_easy_header(easy_.get(), name, 0, CURLH_HEADER, -1, &found) == CURLHE_OK
               ? found->value
               : "";
  }

  Error failure(CURLcode code) const {
    // The details of a proxy's failure can quote its URL, with the password.
    const bool has_details = details_.front() != '\0' && origin_.proxy.empty();
    const std::string cause = fmt::format("{}: {}", origin_.url(),
                                          has_details ? details_.data() : curl_easy_strerror(code));
    switch (code) {
      case CURLE_WRITE_ERROR:
        return {Errc::kUnsupported,
                "the response is longer than expected; check that the store supports Range"};
      case CURLE_PEER_FAILED_VERIFICATION:
      case CURLE_SSL_CACERT_BADFILE:
        return {Errc::kInvalidConfig,
                cause + "; name the server's CA with ca_file in the URL or with AWS_CA_BUNDLE"};
      case CURLE_ABORTED_BY_CALLBACK:
        return {Errc::kTimedOut, fmt::format("{} closed the connection; try again", origin_.url())};
      case CURLE_URL_MALFORMAT:
        return {Errc::kInvalidConfig, cause + "; check the endpoint"};
      case CURLE_SSL_CONNECT_ERROR:
        return {Errc::kUnavailable, cause + "; check that the endpoint uses TLS"};
      case CURLE_COULDNT_RESOLVE_HOST:
      case CURLE_COULDNT_RESOLVE_PROXY:
      case CURLE_COULDNT_CONNECT:
        return {Errc::kUnavailable, cause + "; check the endpoint and that the server is running"};
      default:
        return {Errc::kTimedOut, cause + "; check the server and the network"};
    }
  }

  const HttpOrigin& origin_;
  std::array<char, CURL_ERROR_SIZE> details_{};
  bool was_sent_ = false;
  std::unique_ptr<CURLM, decltype(&curl_multi_cleanup)> multi_{curl_multi_init(),
                                                               curl_multi_cleanup};
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy_{curl_easy_init(), curl_easy_cleanup};
};

HttpPool::HttpPool(HttpOrigin origin) : origin_(std::move(origin)) {
  [[maybe_unused]] static const CURLcode initialized = curl_global_init(CURL_GLOBAL_DEFAULT);
}

HttpPool::~HttpPool() = default;

Result<HttpResponse> HttpPool::send(const HttpRequest& request) {
  if (cancelled_ && !request.is_cleanup) {
    return Error(Errc::kClosed, "the store is closed");
  }
  std::unique_ptr<Connection> connection;
  {
    const MutexLock lock(mutex_);
    if (!idle_.empty()) {
      connection = std::move(idle_.back());
      idle_.pop_back();
    }
  }
  if (connection == nullptr) {
    connection = std::make_unique<Connection>(origin_);
  }
  Result<HttpResponse> response = connection->send(request, cancelled_);
  // MinIO refuses a write without reading its body, and then closes the connection without notice.
  if (response.ok() && response->status >= 400 && !request.body.empty()) {
    return response;
  }
  const MutexLock lock(mutex_);
  if (!response.ok()) {
    idle_.clear();  // they are probably dead too, and each would take a timeout to find out
  } else if (idle_.size() < kIdleConnectionsMax) {
    idle_.push_back(std::move(connection));
  }
  return response;
}

void HttpPool::pause(Duration time) {
  const MutexLock lock(mutex_);
  if (!cancelled_) {
    woken_.wait_for(mutex_, time);
  }
}

void HttpPool::cancel() {
  const MutexLock lock(mutex_);
  cancelled_ = true;
  woken_.notify_all();
}

}  // namespace weir::log::s3
