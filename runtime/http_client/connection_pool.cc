#include <weir/runtime/internal/connection_pool.h>
#include <weir/runtime/internal/host_process.h>
#include <weir/runtime/internal/text.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <curl/curl.h>
#include <optional>
#include <sys/socket.h>
#include <utility>

namespace weir::http_client {
namespace {

using CurlLong = long;  // NOLINT(google-runtime-int): libcurl's variadic functions require it
using HeaderList = std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)>;

constexpr std::size_t kIdleConnectionsMax = 32;
constexpr std::size_t kErrorBodyBytesMax = 1U << 20U;
constexpr CurlLong kTransferBufferBytes = 512L << 10L;
constexpr int kCancelCheckMs = 50;

struct Receiver {
  CURL* curl = nullptr;
  std::size_t body_bytes_max = 0;
  std::span<const std::span<char>> buffers;  // those that are not full
  std::size_t filled = 0;                    // of the first of them
  bool uses_buffers = false;
  Response response = {};
};

std::size_t receive_body(char* bytes, std::size_t /*one*/, std::size_t count, void* target) {
  Receiver& receiver = *static_cast<Receiver*>(target);
  CurlLong status = 0;
  curl_easy_getinfo(receiver.curl, CURLINFO_RESPONSE_CODE, &status);
  const bool is_success = status / 100 == 2;
  if (!receiver.uses_buffers || !is_success) {
    std::string& body = receiver.response.body;
    const std::size_t size_max = is_success ? receiver.body_bytes_max
                                            : std::min(receiver.body_bytes_max, kErrorBodyBytesMax);
    const std::size_t room = size_max - std::min(size_max, body.size());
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

HeaderList header_list(const std::map<std::string, std::string>& headers) {
  curl_slist* list = curl_slist_append(nullptr, "Expect:");
  for (const auto& [name, value] : headers) {
    list = curl_slist_append(list, fmt::format("{}: {}", name, value).c_str());
  }
  return {list, curl_slist_free_all};
}

void set_unless_empty(CURL* curl, CURLoption option, const std::string& value) {
  if (!value.empty()) {
    curl_easy_setopt(curl, option, value.c_str());
  }
}

void set_connection_options(CURL* curl, const PoolOptions& options) {
  curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, CurlLong{CURL_HTTP_VERSION_1_1});
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
  curl_easy_setopt(curl, CURLOPT_USERAGENT, "weir");
  curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, open_cloexec_socket);
  curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, CurlLong{options.connect_timeout.count()});
  // Otherwise a request that has timed out waits for its name resolution.
  curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L);
  curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, kTransferBufferBytes);
  curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, kTransferBufferBytes);
  curl_easy_setopt(curl, CURLOPT_PROXY, options.proxy.c_str());
  curl_easy_setopt(curl, CURLOPT_PROXYPORT, CurlLong{options.proxy_port});
  curl_easy_setopt(curl, CURLOPT_NOPROXY, options.no_proxy.c_str());
  curl_easy_setopt(curl, CURLOPT_SSLVERSION, CurlLong{CURL_SSLVERSION_TLSv1_2});
  if (!options.ca_file.empty()) {
    curl_easy_setopt(curl, CURLOPT_CAINFO, options.ca_file.c_str());
    curl_easy_setopt(curl, CURLOPT_CAPATH, nullptr);
  }
  if (!options.verifies_host_name) {
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
  }
  set_unless_empty(curl, CURLOPT_SSLCERT, options.certificate_file);
  set_unless_empty(curl, CURLOPT_SSLKEY, options.key_file);
  // Also if it is empty, or OpenSSL would prompt at the terminal.
  curl_easy_setopt(curl, CURLOPT_KEYPASSWD, options.key_password.c_str());
}

Failure failure_of(CURLcode code) {
  switch (code) {
    case CURLE_URL_MALFORMAT:
      return Failure::kMalformedUrl;
    case CURLE_COULDNT_RESOLVE_HOST:
    case CURLE_COULDNT_RESOLVE_PROXY:
    case CURLE_COULDNT_CONNECT:
      return Failure::kUnreachable;
    case CURLE_SSL_CONNECT_ERROR:
      return Failure::kTlsHandshake;
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
      return Failure::kUntrustedServer;
    case CURLE_SSL_CERTPROBLEM:
      return Failure::kClientCertificate;
    case CURLE_WRITE_ERROR:
      return Failure::kTooLong;
    case CURLE_ABORTED_BY_CALLBACK:
      return Failure::kNotRepeated;
    default:
      return Failure::kOther;
  }
}

Response cancelled_response() {
  return {.failure = Failure::kCancelled, .cause = "the request was cancelled"};
}

}  // namespace

std::string Response::header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

// A transfer runs on a multi handle, which keeps the connection and lets us check for cancel().
class ConnectionPool::Connection {
 public:
  Connection(const PoolOptions& options, const std::atomic<bool>& cancelled)
      : options_(options), cancelled_(cancelled) {}

  Response send(const std::string& url, const Request& request, Timeouts timeouts) {
    CURL* const curl = easy_.get();
    if (curl == nullptr || multi_ == nullptr) {
      return {.failure = Failure::kNoResources, .cause = "cannot initialize libcurl"};
    }
    const HeaderList headers = header_list(request.headers);
    Receiver receiver{curl, options_.body_bytes_max, request.buffers, 0, !request.buffers.empty()};
    configure(url, request, timeouts.total);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &receiver);
    curl_multi_add_handle(multi_.get(), curl);
    std::optional<Response> failed = transfer(request, timeouts.without_progress);
    read_head(receiver.response);
    curl_multi_remove_handle(multi_.get(), curl);
    curl_easy_reset(curl);
    return failed ? *std::move(failed) : std::move(receiver.response);
  }

 private:
  void configure(const std::string& url, const Request& request, Duration timeout) {
    CURL* const curl = easy_.get();
    details_.front() = '\0';
    set_connection_options(curl, options_);
    curl_easy_setopt(curl, CURLOPT_URL, url.c_str());
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
    set_unless_empty(curl, CURLOPT_USERPWD, request.user_info);
    if (request.method == "PUT" || request.method == "POST") {
      if (!request.is_idempotent) {
        was_sent_ = false;
        curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, refuse_resend);
        curl_easy_setopt(curl, CURLOPT_PREREQDATA, &was_sent_);
      }
      curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                       static_cast<curl_off_t>(request.body.size()));
      curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
    }
    // Zero would mean no limit.
    const CurlLong timeout_ms = std::chrono::ceil<std::chrono::milliseconds>(timeout).count();
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, std::max(timeout_ms, 1L));
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, receive_body);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, details_.data());
  }

  // Returns the failure, if there is one.
  std::optional<Response> transfer(const Request& request, Duration stall_timeout) {
    MonotonicTime moved_at = system_clock().monotonic();
    for (curl_off_t moved = 0;;) {
      int count = 0;
      if (curl_multi_perform(multi_.get(), &count) != CURLM_OK) {
        return failure(CURLE_OUT_OF_MEMORY);
      }
      if (const CURLMsg* message = curl_multi_info_read(multi_.get(), &count)) {
        const CURLcode code = message->data.result;
        return code == CURLE_OK ? std::nullopt : std::optional(failure(code));
      }
      if (cancelled_ && !request.is_cleanup) {
        return cancelled_response();
      }
      const MonotonicTime now = system_clock().monotonic();
      if (const curl_off_t bytes = transferred_bytes(); bytes != moved) {
        moved = bytes;
        moved_at = now;
      } else if (now - moved_at > stall_timeout) {
        return Response{.failure = Failure::kStalled, .cause = "the transfer has stalled"};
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

  void read_head(Response& response) const {
    CurlLong status = 0;
    curl_easy_getinfo(easy_.get(), CURLINFO_RESPONSE_CODE, &status);
    response.status = static_cast<int>(status);
    curl_header* header = curl_easy_nextheader(easy_.get(), CURLH_HEADER, -1, nullptr);
    for (; header != nullptr;
         header = curl_easy_nextheader(easy_.get(), CURLH_HEADER, -1, header)) {
      response.headers.emplace(weir::internal::lower_case(header->name), header->value);
    }
  }

  Response failure(CURLcode code) const {
    // The details of a proxy's failure can quote its URL, with the password.
    const bool has_details = details_.front() != '\0' && !options_.proxy.contains('@');
    return {.failure = failure_of(code),
            .cause = has_details ? details_.data() : curl_easy_strerror(code)};
  }

  const PoolOptions& options_;
  const std::atomic<bool>& cancelled_;
  std::array<char, CURL_ERROR_SIZE> details_{};
  bool was_sent_ = false;
  std::unique_ptr<CURLM, decltype(&curl_multi_cleanup)> multi_{curl_multi_init(),
                                                               curl_multi_cleanup};
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy_{curl_easy_init(), curl_easy_cleanup};
};

ConnectionPool::ConnectionPool(PoolOptions options) : options_(std::move(options)) {
  [[maybe_unused]] static const CURLcode initialized = curl_global_init(CURL_GLOBAL_DEFAULT);
}

ConnectionPool::~ConnectionPool() = default;

Response ConnectionPool::send(const std::string& base_url, const Request& request,
                              Timeouts timeouts) {
  if (cancelled_ && !request.is_cleanup) {
    return cancelled_response();
  }
  weir::internal::keep_standard_descriptors();
  std::unique_ptr<Connection> connection;
  {
    const MutexLock lock(mutex_);
    if (!idle_.empty()) {
      connection = std::move(idle_.back());
      idle_.pop_back();
    }
  }
  if (connection == nullptr) {
    connection = std::make_unique<Connection>(options_, cancelled_);
  }
  Response response = connection->send(base_url + request.target, request, timeouts);
  // MinIO refuses a write without reading its body, and then closes the connection without notice.
  if (response.status >= 400 && !request.body.empty() && !request.is_idempotent) {
    return response;
  }
  const MutexLock lock(mutex_);
  if (response.failure != Failure::kNone) {
    idle_.clear();  // they are probably dead too, and each would take a timeout to find out
  } else if (idle_.size() < kIdleConnectionsMax) {
    idle_.push_back(std::move(connection));
  }
  return response;
}

void ConnectionPool::pause(Duration time) {
  const MutexLock lock(mutex_);
  if (!cancelled_) {
    woken_.wait_for(mutex_, time);
  }
}

void ConnectionPool::cancel() {
  const MutexLock lock(mutex_);
  cancelled_ = true;
  woken_.notify_all();
}

}  // namespace weir::http_client
