#include <weir/state/field_codec.h>

#include <utility>

namespace weir::internal {

ClientContext::ClientContext(const FieldSite& site, const void* type, HeadersView headers)
    : serdes_(site.serdes), use_(site.topic, site.is_key, type) {
  context_.topic = site.topic;
  context_.is_key = site.is_key;
  context_.headers = headers;
  context_.environment = &environment_or_empty(serdes_ ? serdes_->environment() : nullptr);
  if (serdes_ != nullptr) {
    context_.cache = serdes_->take(use_);
  }
}

ClientContext::~ClientContext() {
  if (serdes_ != nullptr && context_.cache != nullptr) {
    serdes_->put(use_, std::move(context_.cache));
  }
}

void replace_schema_id(const FieldSite& site, const Headers& added, Headers& headers) {
  headers.remove(site.is_key ? kKeySchemaIdHeader : kValueSchemaIdHeader);
  for (const HeaderView& header : added.view()) {
    headers.add(header.name, header.value);
  }
}

}  // namespace weir::internal
