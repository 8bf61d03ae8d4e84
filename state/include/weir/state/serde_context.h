#pragma once

#include <weir/runtime/record.h>
#include <weir/state/serde.h>

#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace weir {

class SchemaRegistry;

// What all serdes of an application share.
struct SerdeEnvironment {
  // Required by the serdes of weir::schemas.
  std::shared_ptr<SchemaRegistry> schema_registry;
  // Settings of serdes, such as auto.register.schemas.
  std::map<std::string, std::string> settings;
};

// Where the bytes of a key or value come from or go to. A serde receives it if it has these
// functions in addition to those without a context, which stores and internal topics use:
//
//   static Result<T> read(ByteView bytes, SerdeContext& context);
//   static Status write(const T& value, std::string& out, SerdeContext& context);
//   static Status prepare_output(SerdeContext& context);  // optional; called at the start
//
// A serde can also offer to overwrite a value that it has read before, to reuse its memory:
//
//   using InPlaceSerde = Serde;  // the class that declares read() and read_into()
//   static Status read_into(ByteView bytes, T& value);
//   static Status read_into(ByteView bytes, T& value, SerdeContext& context);
//
// An error for which is_serde_outage() holds pauses the partition, and the call is repeated.
// kInvalidConfig stops the application under every error policy.
//
// Threading: one thread at a time. One context serves one topic and one side of its records.
struct SerdeContext {
  std::string_view topic;
  bool is_key = false;
  // Of the record that is being read or written.
  HeadersView headers;
  // Headers to add to the record that is being written; null if it cannot carry any.
  Headers* added_headers = nullptr;
  // Never null in a pipeline.
  const SerdeEnvironment* environment = nullptr;
  // Belongs to the serde, which can keep anything here from one record to the next.
  std::shared_ptr<void> cache;
};

template <class T>
concept ContextSerdeable = Serdeable<T> && requires(const T& value, std::string& out,
                                                    ByteView bytes, SerdeContext& context) {
  { Serde<T>::read(bytes, context) } -> std::same_as<Result<T>>;
  { Serde<T>::write(value, out, context) } -> std::same_as<Status>;
};

// Whether a serde's error is about something that it depends on, and not about the record.
inline bool is_serde_outage(Errc code) {
  return is_retriable(code) || code == Errc::kUnauthorized;
}

}  // namespace weir
