/** Effect 4 has no such module. This one lets a file load whose other tests do not need it. */
export const isAbsent = true
