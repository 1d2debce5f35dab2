/**
 * Combines several names into one.
 *
 * @since 0.2.0
 */

/**
 * Escapes a separator in a name. Different names stay different. A name without the separator and without `%` does not
 * change.
 *
 * @since 0.2.0
 * @category conversions
 */
export const escape = (name: string, separator: string): string =>
  name.includes("%") || name.includes(separator)
    ? name.replaceAll("%", "%25").replaceAll(separator, encodeURIComponent(separator))
    : name

/**
 * Reverses `escape`.
 *
 * @since 0.2.0
 * @category conversions
 */
export const unescape = (text: string, separator: string): string =>
  text.replaceAll(encodeURIComponent(separator), separator).replaceAll("%25", "%")

/**
 * Joins names with a separator. Different lists of names have different results: `a:b` and `c` become `a%3Ab:c`, and
 * `a` and `b:c` become `a:b%3Ac`.
 *
 * @since 0.2.0
 * @category constructors
 */
export const join = (separator: ":" | "/" | " ", ...names: ReadonlyArray<string>): string =>
  names.map((name) => escape(name, separator)).join(separator)
