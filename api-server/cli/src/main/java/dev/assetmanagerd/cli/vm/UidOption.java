package dev.assetmanagerd.cli.vm;

import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

/** The option that keeps a late command from changing a VM's successor. */
final class UidOption {
  @Option(
      names = "--uid",
      paramLabel = "UID",
      converter = NotEmpty.class,
      description = "Fails unless the VM has this uid, as shown by \"vm get\".")
  String value = "";

  /** An unset shell variable must not turn the check off. */
  static final class NotEmpty implements ITypeConverter<String> {
    @Override
    public String convert(String text) {
      if (text.isEmpty()) {
        throw new TypeConversionException("must not be empty");
      }
      return text;
    }
  }
}
