/**
 * UTF-8 for pure modules. Every runtime has these two classes, but pure modules are compiled without the types of any.
 *
 * @since 0.1.0
 */

declare const TextEncoder: new() => { encode(text: string): Uint8Array }
declare const TextDecoder: new(
  encoding: "utf-8",
  options: { readonly fatal: boolean; readonly ignoreBOM: boolean }
) => { decode(bytes: Uint8Array): string }

const encoder = new TextEncoder()
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true })

/**
 * Returns the UTF-8 bytes of a string. A lone surrogate becomes U+FFFD.
 *
 * @since 0.1.0
 * @category encoding
 */
export const encode = (text: string): Uint8Array => encoder.encode(text)

/**
 * Returns the string for bytes that `encode` produced, with any byte order mark. Throws if they are not UTF-8.
 *
 * @since 0.1.0
 * @category encoding
 */
export const decode = (bytes: Uint8Array): string => decoder.decode(bytes)
