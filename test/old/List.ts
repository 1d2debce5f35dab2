/** Effect 4 has no `List`, and programs use arrays instead. */

export const empty = () => []

export const make = (...all) => all

export const cons = (head, tail) => [head, ...tail]
