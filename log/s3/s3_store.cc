#include "log/s3/s3_client.h"
#include "log/s3/xml_element.h"
#include "log/storage/remote/s3_component.h"

#include <weir/runtime/iso_8601.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace weir::log::s3 {
namespace {

// Threading: thread-safe.
// Bounds:    an upload holds one part in memory: 8 MiB, or more for an object above 78 GiB.
class S3Store final : public ObjectStore {
 public:
  S3Store(S3Config config, ObjectStoreOptions options)
      : client_(std::move(config), std::move(options)), prefix_(client_.config().prefix) {}

  std::string url() const override { return client_.config().url; }

  Result<std::string> put(const std::string& key, std::string_view bytes,
                          const PutCondition& condition) override {
    WEIR_TRY(check_object_key(key));
    S3Request request{.method = "PUT", .key = key, .body = bytes};
    if (condition.kind == PutCondition::Kind::kIfAbsent) {
      request.headers["if-none-match"] = "*";
    } else if (condition.kind == PutCondition::Kind::kIfVersion) {
      // libcurl would drop an empty header, and with it the condition.
      request.headers["if-match"] = condition.version.empty() ? "\"none\"" : condition.version;
    }
    WEIR_TRY_ASSIGN(const S3Response response, client_.call(request));
    return version_of(response, key);
  }

  Status upload(const std::string& key, const ObjectSource& source) override {
    WEIR_TRY(check_object_key(key));
    if (source.size <= kPartBytes) {
      WEIR_TRY_ASSIGN(const std::string bytes, source.read(0, source.size));
      return put(key, bytes, {}).status();
    }
    WEIR_TRY_ASSIGN(const std::string id, start_upload(key));
    Status uploaded = upload_parts(key, id, source);
    if (!uploaded.ok()) {
      abort_upload(key, id).ignore("abort_uploads() removes it later");
    }
    return uploaded;
  }

  Result<StoredObject> get(const std::string& key) override {
    WEIR_TRY(check_object_key(key));
    WEIR_TRY_ASSIGN(S3Response response, client_.call({.method = "GET", .key = key}));
    WEIR_TRY_ASSIGN(std::string version, version_of(response, key));
    return StoredObject{std::move(response.http.body), std::move(version)};
  }

  Result<std::string> get_range(const std::string& key, std::uint64_t position,
                                std::size_t length) override {
    WEIR_TRY_ASSIGN(HttpResponse response, get_part(key, position, length, {}));
    response.body.resize(std::min(response.body.size(), length));
    return std::move(response.body);
  }

  Result<std::size_t> read_into(const std::string& key, std::uint64_t position,
                                std::span<const std::span<char>> buffers) override {
    std::size_t length = 0;
    for (const std::span<char> buffer : buffers) {
      length += buffer.size();
    }
    WEIR_TRY_ASSIGN(
        const HttpResponse response,
        get_part(key, position, length, buffers.first(length > 0 ? buffers.size() : 0)));
    return response.buffered_bytes;
  }

  Result<ObjectPage> list(const std::string& prefix, const std::string& token) override {
    WEIR_TRY_ASSIGN(const XmlElement result, list_page({{"prefix", prefix_ + prefix}}, token));
    ObjectPage page;
    page.next = next_token(result);
    for (const XmlElement& entry : result.children) {
      ObjectInfo object{relative_key(entry.text_of("Key"))};
      if (entry.name != "Contents" || !check_object_key(object.key).ok()) {
        continue;
      }
      const std::string size = entry.text_of("Size");
      const std::optional<Timestamp> modified = parse_time(entry.text_of("LastModified"));
      if (std::from_chars(size.data(), size.data() + size.size(), object.size).ec != std::errc() ||
          !modified) {
        return unexpected(object.key, "is listed without a size or a time");
      }
      object.modified_ms = *modified;
      const std::string storage_class = entry.text_of("StorageClass");
      object.is_archived = storage_class == "GLACIER" || storage_class == "DEEP_ARCHIVE";
      page.objects.push_back(std::move(object));
    }
    return page;
  }

  Result<std::vector<std::string>> list_folders(const std::string& prefix) override {
    std::vector<std::string> names;
    std::string token;
    do {
      WEIR_TRY_ASSIGN(const XmlElement result,
                      list_page({{"prefix", prefix_ + prefix}, {"delimiter", "/"}}, token));
      for (const XmlElement& entry : result.children) {
        const std::string folder = relative_key(entry.text_of("Prefix"));
        if (entry.name == "CommonPrefixes" && folder.size() > prefix.size() + 1) {
          names.push_back(folder.substr(prefix.size(), folder.size() - prefix.size() - 1));
        }
      }
      token = next_token(result);
    } while (!token.empty());
    std::ranges::sort(names);
    return names;
  }

  Status remove(const std::string& key) override {
    WEIR_TRY(check_object_key(key));
    return client_.call({.method = "DELETE", .key = key}).status();
  }

  Status abort_uploads(const std::string& prefix, std::int64_t before_ms) override {
    return for_each_upload(prefix, [&](const std::string& key, const XmlElement& upload) {
      const std::optional<Timestamp> began = parse_time(upload.text_of("Initiated"));
      return began && *began < before_ms ? abort_upload(key, upload.text_of("UploadId")) : Status();
    });
  }

  void cancel() override { client_.cancel(); }

 private:
  static constexpr std::uint64_t kPartBytes = 8U << 20U;
  static constexpr std::uint64_t kPartsMax = 10'000;

  using UploadVisitor = std::function<Status(const std::string& key, const XmlElement& upload)>;

  static std::optional<Timestamp> parse_time(const std::string& text) {
    const std::optional<weir::internal::Iso8601Time> time = weir::internal::parse_iso_8601(text);
    if (!time) {
      return std::nullopt;
    }
    return (time->seconds + std::chrono::floor<std::chrono::milliseconds>(time->fraction)).count();
  }

  static bool is_truncated(const XmlElement& result) {
    return result.text_of("IsTruncated") == "true";
  }

  static std::string next_token(const XmlElement& result) {
    return is_truncated(result) ? result.text_of("NextContinuationToken") : std::string();
  }

  // Empty if the key is not below the prefix.
  std::string relative_key(const std::string& key) const {
    return key.starts_with(prefix_) ? key.substr(prefix_.size()) : std::string();
  }

  Error unexpected(const std::string& key, std::string_view what) const {
    return {Errc::kUnsupported, fmt::format("{}/{} {}; check that {} is an S3 server", url(), key,
                                            what, client_.config().origin.host)};
  }

  Result<std::string> version_of(const S3Response& response, const std::string& key) const {
    const std::string etag = response.http.header("etag");
    return etag.empty() ? Result<std::string>(unexpected(key, "has no ETag")) : etag;
  }

  Result<XmlElement> document_of(const S3Response& response, const std::string& key,
                                 std::string_view root) const {
    std::optional<XmlElement> document = parse_xml(response.http.body);
    if (!document || document->name != root) {
      return unexpected(key, fmt::format("did not return a {}", root));
    }
    return *std::move(document);
  }

  Result<HttpResponse> get_part(const std::string& key, std::uint64_t position, std::size_t length,
                                std::span<const std::span<char>> buffers) {
    WEIR_TRY(check_object_key(key));
    constexpr std::uint64_t kPositionMax = std::uint64_t{1} << 60U;
    const std::uint64_t first = std::min(position, kPositionMax);
    const std::uint64_t last = first + std::clamp<std::uint64_t>(length, 1, kPositionMax) - 1;
    const Fields headers = {{"range", fmt::format("bytes={}-{}", first, last)}};
    WEIR_TRY_ASSIGN(
        S3Response response,
        client_.call({.method = "GET", .key = key, .headers = headers, .buffers = buffers}));
    const HttpResponse& http = response.http;
    if (http.status == 416 || (http.body.empty() && http.buffered_bytes == 0)) {
      return HttpResponse();
    }
    const std::uint64_t end = first + http.body.size() + http.buffered_bytes;
    const std::string range = fmt::format("bytes {}-{}/", first, end - 1);
    const std::string returned = http.header("content-range");
    // A shorter range must end with the object.
    const bool is_requested =
        end > last ? returned.starts_with(range) : returned == range + std::to_string(end);
    if (http.status == 206 ? !is_requested : first > 0) {
      return unexpected(key, "returned another range than the requested one");
    }
    return std::move(response.http);
  }

  Result<XmlElement> list_page(Fields query, const std::string& token) {
    query["list-type"] = "2";
    if (!token.empty()) {
      query["continuation-token"] = token;
    }
    WEIR_TRY_ASSIGN(const S3Response response, client_.call({.method = "GET", .query = query}));
    WEIR_TRY_ASSIGN(XmlElement result, document_of(response, "", "ListBucketResult"));
    if (is_truncated(result) && (next_token(result).empty() || next_token(result) == token)) {
      return unexpected("", "returned a partial list without a new continuation token");
    }
    return result;
  }

  Status for_each_upload(const std::string& prefix, const UploadVisitor& visit) {
    for (Fields query = {{"uploads", ""}, {"prefix", prefix_ + prefix}};;) {
      WEIR_TRY_ASSIGN(const S3Response response, client_.call({.method = "GET", .query = query}));
      WEIR_TRY_ASSIGN(const XmlElement result,
                      document_of(response, "", "ListMultipartUploadsResult"));
      for (const XmlElement& entry : result.children) {
        const std::string key = relative_key(entry.text_of("Key"));
        if (entry.name == "Upload" && !key.empty() && key.starts_with(prefix)) {
          WEIR_TRY(visit(key, entry));
        }
      }
      const Fields previous = query;
      query["key-marker"] = result.text_of("NextKeyMarker");
      query["upload-id-marker"] = result.text_of("NextUploadIdMarker");
      if (!is_truncated(result) || query == previous) {
        return {};
      }
    }
  }

  Result<std::string> start_upload(const std::string& key) {
    WEIR_TRY_ASSIGN(const S3Response response,
                    client_.call({.method = "POST", .key = key, .query = {{"uploads", ""}}}));
    WEIR_TRY_ASSIGN(const XmlElement result,
                    document_of(response, key, "InitiateMultipartUploadResult"));
    std::string id = result.text_of("UploadId");
    if (response.may_have_run_twice) {
      const auto abort_twin = [&](const std::string& other_key, const XmlElement& other) {
        const std::string other_id = other.text_of("UploadId");
        return other_key == key && other_id != id ? abort_upload(key, other_id) : Status();
      };
      for_each_upload(key, abort_twin).ignore("abort_uploads() removes it later");
    }
    return id;
  }

  Status upload_parts(const std::string& key, const std::string& id, const ObjectSource& source) {
    const std::uint64_t part_bytes = std::max(kPartBytes, source.size / kPartsMax + 1);
    std::string parts;
    for (std::uint64_t at = 0; at < source.size; at += part_bytes) {
      const std::string number = std::to_string(at / part_bytes + 1);
      const Fields query = {{"partNumber", number}, {"uploadId", id}};
      WEIR_TRY_ASSIGN(const std::string bytes,
                      source.read(at, std::min(part_bytes, source.size - at)));
      WEIR_TRY_ASSIGN(const S3Response response,
                      client_.call({.method = "PUT", .key = key, .query = query, .body = bytes}));
      WEIR_TRY_ASSIGN(const std::string etag, version_of(response, key));
      parts += fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", number,
                           xml_escaped(etag));
    }
    const std::string body =
        fmt::format(R"(<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">)"
                    "{}</CompleteMultipartUpload>",
                    parts);
    WEIR_TRY_ASSIGN(const S3Response completed,
                    client_.call({.method = "POST",
                                  .key = key,
                                  .query = {{"uploadId", id}},
                                  .headers = {{"content-type", "application/xml"}},
                                  .body = body}));
    return document_of(completed, key, "CompleteMultipartUploadResult").status();
  }

  Status abort_upload(const std::string& key, const std::string& id) {
    // Without an id, the request could remove the object.
    if (id.empty()) {
      return unexpected(key, "has a multipart upload without an id");
    }
    return client_
        .call({.method = "DELETE", .key = key, .query = {{"uploadId", id}}, .is_cleanup = true})
        .status();
  }

  S3Client client_;
  const std::string prefix_;
};

Result<std::shared_ptr<ObjectStore>> open_s3_store(const std::string& url,
                                                   const ObjectStoreOptions& options) {
  WEIR_TRY_ASSIGN(S3Config config, read_s3_config(url, options));
  return std::shared_ptr<ObjectStore>(std::make_shared<S3Store>(std::move(config), options));
}

}  // namespace
}  // namespace weir::log::s3

const weir::log::S3Component* weir::log::weir_s3_component() {
  static constexpr S3Component kComponent{s3::open_s3_store};
  return &kComponent;
}
