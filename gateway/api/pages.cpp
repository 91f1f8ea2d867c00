#include "gateway/api/pages.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>
#include <utility>

#include "base/text/classic_locale.hpp"

namespace troupe::node::gateway {

namespace {

constexpr std::uintmax_t page_bytes_max = std::uintmax_t{4} << 20U;

/// Empty for a file that no page loads. Such a file may be private, and is not served.
std::string_view media_type(std::string name) {
  static constexpr std::pair<std::string_view, std::string_view> types[] = {
      {".html", "text/html; charset=utf-8"},
      {".htm", "text/html; charset=utf-8"},
      {".js", "text/javascript; charset=utf-8"},
      {".mjs", "text/javascript; charset=utf-8"},
      {".css", "text/css; charset=utf-8"},
      {".txt", "text/plain; charset=utf-8"},
      {".json", "application/json"},
      {".webmanifest", "application/manifest+json"},
      {".wasm", "application/wasm"},
      {".svg", "image/svg+xml"},
      {".png", "image/png"},
      {".jpg", "image/jpeg"},
      {".jpeg", "image/jpeg"},
      {".gif", "image/gif"},
      {".webp", "image/webp"},
      {".avif", "image/avif"},
      {".ico", "image/x-icon"},
      {".woff", "font/woff"},
      {".woff2", "font/woff2"},
      {".ttf", "font/ttf"},
      {".otf", "font/otf"},
      {".mp3", "audio/mpeg"},
      {".ogg", "audio/ogg"},
      {".wav", "audio/wav"},
      {".mp4", "video/mp4"},
      {".webm", "video/webm"}};
  std::ranges::transform(name, name.begin(), base::ascii_lower);
  for (const auto& [suffix, type] : types) {
    if (name.ends_with(suffix)) {
      return type;
    }
  }
  return {};
}

std::optional<std::string> read_page(const std::string& folder, const std::string& name) {
  namespace fs = std::filesystem;
  std::error_code error;
  const fs::path root = fs::canonical(folder, error);
  const fs::path path = error ? fs::path{} : fs::canonical(root / name, error);
  const std::uintmax_t bytes = fs::file_size(path, error);
  if (error || bytes > page_bytes_max || !path.native().starts_with((root / "").native())) {
    return std::nullopt;
  }
  std::string content(bytes, '\0');
  if (!std::ifstream{path, std::ios::binary}.read(content.data(), std::ssize(content))) {
    return std::nullopt;
  }
  return content;
}

}  // namespace

HttpResponse serve_file(const std::string& name, const std::string& folder) {
  constexpr std::string_view prefix = "pages/";
  if (name == "pages") {
    return {.status = 307, .headers = {{"Location", "pages/"}}};
  }
  const std::string_view type = media_type(name);
  const auto files = dashboard_files();
  std::optional<std::string> content;
  if (const auto own = std::ranges::find(files, name, &EmbeddedFile::name); own != files.end()) {
    content = own->content;
  } else if (name.starts_with(prefix) && !folder.empty() && !type.empty()) {
    content = read_page(folder, name.substr(prefix.size()));
  }
  if (!content) {
    return response_of({404, "not_found",
                        name.starts_with(prefix)
                            ? "--http-pages has no such file for the web, of at most 4 MiB"
                            : "there is /, /v1, /openapi.json, /livez, /readyz and /metrics"});
  }
  std::string policy =
      "default-src 'self'; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'";
  if (name.starts_with(prefix)) {
    policy += "; script-src 'self' 'wasm-unsafe-eval'";  // or a page cannot compile its .wasm
  }
  return {.body = std::move(*content),
          .type = type.empty() ? "text/plain; charset=utf-8" : type,
          .headers = {{"Content-Security-Policy", std::move(policy)}}};
}

}  // namespace troupe::node::gateway
