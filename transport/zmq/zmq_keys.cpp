#include <algorithm>
#include <array>
#include <zmq.hpp>

#include "base/check.hpp"
#include "base/json/base64.hpp"
#include "transport/keys/keys.hpp"

namespace troupe::transport {

namespace {

using KeyText = std::array<char, 41>;  // with the zero at its end
constexpr std::size_t secret_bytes = 32;

}  // namespace

KeyPair make_key_pair() {
  KeyText public_key{};
  KeyText secret_key{};
  TROUPE_CHECK(zmq_curve_keypair(public_key.data(), secret_key.data()) == 0,
               "libzmq was built without CURVE");
  return {public_key.data(), secret_key.data()};
}

base::Result<KeyPair> pair_of_secret(const std::string& secret_key) {
  KeyText public_key{};
  if (secret_key.size() != public_key.size() - 1 ||
      zmq_curve_public(public_key.data(), secret_key.c_str()) != 0) {
    return base::Error{base::Errc::malformed, "a secret key has 40 letters of the encoding Z85"};
  }
  return KeyPair{public_key.data(), secret_key};
}

std::string token_of(const KeyPair& key) {
  base::Bytes secret(secret_bytes);
  TROUPE_CHECK(key.secret_key.size() == KeyText{}.size() - 1 &&
                   zmq_z85_decode(reinterpret_cast<std::uint8_t*>(secret.data()),
                                  key.secret_key.c_str()) != nullptr,
               "a key pair is Z85");
  std::string token = base::json::to_base64(secret);
  std::erase(token, '=');
  std::replace(token.begin(), token.end(), '+', '-');
  std::replace(token.begin(), token.end(), '/', '_');
  return token;
}

base::Result<KeyPair> pair_of_token(std::string_view token) {
  std::string text = std::string{token} + "=";
  std::replace(text.begin(), text.end(), '-', '+');
  std::replace(text.begin(), text.end(), '_', '/');
  const auto secret = base::json::from_base64(text);
  if (!secret || secret->size() != secret_bytes) {
    return base::Error{base::Errc::malformed, "a token has 43 letters of base64url"};
  }
  KeyText letters{};
  zmq_z85_encode(letters.data(), reinterpret_cast<const std::uint8_t*>(secret->data()), secret_bytes);
  return pair_of_secret(letters.data());
}

}  // namespace troupe::transport
