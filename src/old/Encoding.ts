export { decode as decodeBase64, encode as encodeBase64 } from "effect/encoding/Base64"
